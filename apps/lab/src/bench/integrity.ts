/** Measures the speed of `crc32c`. The peer is `@node-rs/crc32`, the fastest CRC-32C on npm that we found. */
import { crc32c as peerCrc32c } from '@node-rs/crc32';
import { crc32c } from '@synod/integrity';
import { type Row, times } from '../measuring.js';
import { type BenchOptions, nanosecondsEach, takeTurns } from './harness.js';

const rounds = 15;
const checksums = Object.entries<(data: Uint8Array) => number>({
  '@node-rs/crc32': peerCrc32c,
  '@synod/integrity': crc32c,
});

/** Measures both functions with inputs of several lengths. */
export async function measureIntegrity({ durationMs }: BenchOptions): Promise<Row[]> {
  const rows: Row[] = [];
  for (const bytes of [64, 1024, 64 * 1024]) {
    const input = Uint8Array.from({ length: bytes }, (_, place) => (place * 167 + (place >> 6)) & 0xff);
    const results = await takeTurns(checksums, rounds, async ([, checksum]) => {
      const repeat = (count: number): void => {
        for (let call = 0; call < count; call++) checksum(input);
      };
      return bytes / (await nanosecondsEach(repeat, durationMs / checksums.length / rounds));
    });
    for (const { candidate, median, ofFirst } of results)
      rows.push({
        bytes,
        package: candidate[0],
        'GB/s': median(Number),
        'speed / peer': times(ofFirst(Number)),
      });
  }
  return rows;
}
