/** A download that undici resumes never joins the files of two servers. The slow file has the other cases. */
import * as undici from 'undici';
import { expect, it } from 'vitest';
import { startDownload } from './resumed-downloads.js';

it("a download with a weak ETag stays on its server, also with the caller's own If-Match", async () => {
  const { finish } = await startDownload(undici, { etags: ['W/"1"', 'W/"1"'], headers: { 'if-match': '*' } });
  expect(await finish()).toBe('aaa');
});

it('a download without an ETag fails if its server was removed', async () => {
  const { b, balanced, finish } = await startDownload(undici);
  balanced.update([b.url]);
  await expect(finish()).rejects.toMatchObject({
    code: 'NO_SERVER',
    effect: 'unknown',
    message: expect.stringContaining('strong ETag'),
  });
});
