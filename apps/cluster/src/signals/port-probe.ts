/** Tests the port of a silent peer, to distinguish a stopped process, a paused process and lost packets. */
import { readFile } from 'node:fs/promises';
import * as net from 'node:net';
import * as tls from 'node:tls';
import type { PortProbe } from '../rest/explain-documents.js';

/**
 * Connects to a port and waits for any response. Sends no credentials, and never rejects.
 *
 * @param address - A `ws://` or `wss://` URL.
 * @param timeoutMs - Time for connection and response together.
 */
export function probePort(address: string, timeoutMs: number): Promise<PortProbe> {
  const { protocol, hostname, port } = new URL(address);
  const isTls = protocol === 'wss:';
  const target = { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (isTls ? 443 : 80)) };
  // The certificate is not verified, because the probe must also be able to read an invalid certificate.
  const secure = isTls ? tls.connect({ ...target, rejectUnauthorized: false }) : undefined;
  const socket = (secure ?? net.connect(target)).unref();
  return new Promise((resolve) => {
    let isConnected = false;
    const end = (probe: PortProbe): void => {
      clearTimeout(timer);
      resolve(probe);
      socket.destroy();
    };
    const timer = setTimeout(
      () =>
        end(
          isConnected
            ? { result: 'silent' }
            : { result: 'unreachable', sourcePorts: [socket.localPort ?? 0] },
        ),
      timeoutMs,
    ).unref();
    socket.on('connect', () => {
      isConnected = true;
      if (!isTls) socket.write(`HEAD / HTTP/1.1\r\nhost: ${hostname}\r\n\r\n`);
    });
    secure?.on('secureConnect', () =>
      end({
        result: 'responds',
        certificateExpiresAtMs: Date.parse(secure.getPeerCertificate().valid_to) || undefined,
      }),
    );
    for (const event of ['data', 'end']) socket.on(event, () => end({ result: 'responds' }));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (isConnected) end({ result: 'responds', error: code });
      else end({ result: code === 'ECONNREFUSED' ? 'closed' : 'unreachable', error: code });
    });
  });
}

/**
 * Returns the source ports of the connections to a local port that are in the state `SYN_RECV`: the SYN arrived and the
 * SYN-ACK was sent, but the final ACK has not arrived (RFC 9293 §3.3.2). Empty on systems without `/proc/net/tcp`.
 */
export async function readHalfOpenPorts(localPort: number): Promise<readonly number[]> {
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')),
  );
  return [...tables.join('').matchAll(/:(\w{4}) \w+:(\w{4}) 03 /g)]
    .filter(([, local = '']) => Number.parseInt(local, 16) === localPort)
    .map(([, , remote = '']) => Number.parseInt(remote, 16));
}
