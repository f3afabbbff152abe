import { readFileSync } from 'node:fs';
import { crc32c as crc32cOfOthers } from '@node-rs/crc32';
import { afterEach, expect, it, vi } from 'vitest';
import loadWabt from 'wabt';
import { withFolding } from './crc32c-folding.js';

const data = Uint8Array.from({ length: 65_536 }, (_, position) => position * 167 + (position >> 5));

afterEach(() => void vi.unstubAllGlobals());

it('has the kernel that its WebAssembly text assembles to', async () => {
  const text = readFileSync(new URL('crc32c-kernel.wat', import.meta.url), 'utf8');
  const wabt = await loadWabt();
  const { buffer } = wabt.parseWat('crc32c-kernel.wat', text, { simd: true }).toBinary({});
  const rows = `${buffer.join(', ')}, `.match(/(\d+, ){1,20}/g) ?? [];
  const source = [
    '/** Assembled from `crc32c-kernel.wat` by `crc32c-folding.test.ts`. Do not edit. */',
    '// biome-ignore format: generated',
    'export const kernelBytes: readonly number[] = [',
    ...rows.map((row) => `  ${row.trimEnd()}`),
    '];\n',
  ];
  await expect(source.join('\n')).toMatchFileSnapshot('crc32c-kernel.ts');
});

it('leaves less than 2 % of a long input to the tables', () => {
  let bytes = 0;
  const divide = withFolding((_data, start, end) => {
    bytes += end - start;
    return 0;
  });
  divide(data, 0, data.length, 0);
  expect(bytes).toBeLessThan(0.02 * data.length);
});

function refuse(): never {
  throw new Error('refused by the Content Security Policy');
}

it.each([
  ['missing', undefined],
  ['forbidden', { Module: refuse }],
])('gives the same checksum where WebAssembly is %s', async (_, replacement) => {
  vi.resetModules();
  const { crc32c } = await import('./crc32c.js');
  vi.stubGlobal('WebAssembly', replacement);
  expect(crc32c(data, 7)).toBe(crc32cOfOthers(data, 7));
});
