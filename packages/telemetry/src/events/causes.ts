/** Describes errors together with their causes. */
import { isSynodError } from '@synod/core';

/** Formats an error for people: its code and message, followed by each cause that adds information. */
export function describeCauses(error: unknown): string {
  const parts: string[] = [];
  for (const link of causes(error)) {
    const message = link instanceof Error ? link.message : String(link);
    if (parts.some((part) => part.includes(message))) continue;
    parts.push(isSynodError(link) ? `${link.code}: ${message}` : message);
  }
  return parts.join('\n  caused by ');
}

/** Yields an error and then its causes. */
export function* causes(error: unknown): Generator<unknown> {
  let link = error;
  // The depth is limited because a chain of causes can be cyclic.
  for (let depth = 0; depth < 8 && link !== undefined; depth++) {
    yield link;
    link = link instanceof Error ? link.cause : undefined;
  }
}

/** Adds its meaning to the code with which a server has refused a certificate, unless the code speaks for itself. */
export function describeTlsError(code: string): string {
  if (code === 'INVALID_PURPOSE') return `${code} (it does not allow the key usage clientAuth)`;
  const isUntrusted = /^UNABLE_TO_(GET_ISSUER|VERIFY)|SELF_SIGNED|SIGNATURE_FAILURE/.test(code);
  return isUntrusted ? `${code} (no trusted authority has signed it)` : code;
}
