/** Calls that would need more memory than a small heap has are refused, and the node lives. */
import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';

afterAll(cleanUp);

it('oversized copies and floods of calls are refused', async () => {
  const program = fileURLToPath(new URL('support/small-heap.mjs', import.meta.url));
  const command = [process.execPath, '--max-old-space-size=96', program, await temporaryDirectory('heap')];
  expect(JSON.parse(await new Subprocess(command).result())).toEqual({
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
