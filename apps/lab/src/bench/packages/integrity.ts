import { crc32c } from '@synod/integrity';
import { bundle, type Comparison, repeating } from './comparison.js';

type Checksum = (data: Uint8Array) => number;

/** The peers are the fastest CRC-32C that we found, which is native, and a widely used one in JavaScript. */
export const integrity: Comparison = {
  peers: ['@node-rs/crc32@1.10.8', 'crc-32@1.2.2'],
  imports: [
    ['@synod/integrity', 'crc32c'],
    ['crc-32/crc32c', 'buf'],
  ],
  async jobs(loadPeer) {
    // A module from a data URL cannot find the optional native package.
    const text = await bundle('@synod/integrity', 'crc32c');
    const alone: { readonly crc32c: Checksum } = await import(
      `data:text/javascript,${encodeURIComponent(text)}`
    );
    const checksums = Object.entries<Checksum>({
      '@synod/integrity': alone.crc32c,
      '@synod/integrity with native code': crc32c,
      '@node-rs/crc32': loadPeer('@node-rs/crc32').crc32c,
      'crc-32': loadPeer('crc-32/crc32c').buf,
    });
    const job = (length: number) => {
      const data = Uint8Array.from({ length }, (_, place) => place * 167);
      return Object.fromEntries(checksums.map(([name, checksum]) => [name, repeating(() => checksum(data))]));
    };
    return { 'CRC-32C of 64 B': job(64), 'CRC-32C of 1 KiB': job(1024), 'CRC-32C of 64 KiB': job(65_536) };
  },
};
