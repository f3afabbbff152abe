/** Recognizes the hosts that other machines cannot reach. */

// This package is compiled without the type definitions of Node.js or the DOM.
declare const URL: { new (url: string): { readonly hostname: string }; canParse(url: string): boolean };

const loopbackIpv4 = /^127(\.(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)){3}$/;
/** `::1`, or 127.0.0.0/8 mapped into IPv6, as a URL spells them. */
const loopbackIpv6 = /^\[(::1|::ffff:7f[\da-f]{2}:[\da-f]{1,4})\]$/;

/** Returns whether only this machine can reach a host: `localhost`, 127.0.0.0/8 or ::1, without brackets. */
export function isLoopback(host: string): boolean {
  if (!/^[\da-f.]*:[\da-f.:]+$/i.test(host)) return host === 'localhost' || loopbackIpv4.test(host);
  const url = `ws://[${host}]`;
  return URL.canParse(url) && loopbackIpv6.test(new URL(url).hostname);
}
