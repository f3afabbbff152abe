/** Calls that would need more memory than a small heap has are refused, and the node lives. */
import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';

afterAll(cleanUp);

async function outcomesOf(name: string, heapMebibytes = 96): Promise<unknown> {
  const program = fileURLToPath(new URL(`support/${name}.mjs`, import.meta.url));
  const command = [
    process.execPath,
    `--max-old-space-size=${heapMebibytes}`,
    program,
    await temporaryDirectory('heap'),
  ];
  return JSON.parse(await new Subprocess(command).result());
}

it('a scan that would fill the heap is refused, and changes nothing', async () => {
  expect(await outcomesOf('small-heap-scan')).toEqual({
    watch: 'TOO_LARGE',
    handler: 'TOO_LARGE',
    caughtByQuery: 'TOO_LARGE',
    caughtByHandler: 'TOO_LARGE',
    part: 50_000,
  });
});

it('objects with integer keys take little memory in the state', async () => {
  expect(await outcomesOf('small-heap-gaps', 64)).toBe(13_500);
});

it('the client of an embedded store refuses a flood of calls', async () => {
  const some = ['ok', 'OVERLOADED'];
  expect(await outcomesOf('small-heap-store')).toEqual({ fitting: ['ok'], puts: some, gets: some });
});

it('reads may take more than a quarter of a heap that has room', async () => {
  expect(await outcomesOf('small-heap-reads', 256)).toEqual({ fitting: ['ok'], flood: ['ok', 'OVERLOADED'] });
});

it('idempotency keys are refused before they fill the heap, and the first is still known', async () => {
  expect(await outcomesOf('small-heap-keys', 64)).toEqual({
    refusal: 'OVERLOADED',
    first: 1,
    withoutKey: true,
  });
});

it('oversized copies and floods of calls are refused', async () => {
  expect(await outcomesOf('small-heap')).toEqual({
    input: 'TOO_LARGE',
    nested: 'TOO_LARGE',
    store: 'TOO_LARGE',
    storeEach: 'TOO_LARGE',
    result: 'TOO_LARGE',
    timer: 'TOO_LARGE',
    clone: 'TOO_LARGE',
    fail: 'COMMAND_FAILED',
    query: 'TOO_LARGE',
    smallCalls: ['OVERLOADED', 'ok'],
    reads: ['OVERLOADED', 'ok'],
    largeCalls: ['OVERLOADED', 'ok'],
    state: { list: [], isCounted: true },
  });
});
