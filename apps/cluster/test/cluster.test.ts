import { cleanUp } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess, fetchJson, readJson, runSynod } from './cluster-process.js';

describe('a cluster of three processes', () => {
  let cluster: ClusterProcess;

  beforeAll(async () => {
    // The tests need the same leader throughout, even on a busy machine.
    cluster = await ClusterProcess.start({ args: ['--election-timeout-ms', '2000'] });
  });

  afterAll(cleanUp);

  const synod = (args: readonly string[], input?: string | Uint8Array) =>
    runSynod([...args, '--endpoint', cluster.gatewayUrl], { input });

  it('can be written, read and deleted from on the command line', async () => {
    expect(await synod(['put', 'color', 'green'])).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^ok \(revision \d+, committed by n\d\)/),
    });
    expect(await synod(['get', 'color'])).toMatchObject({ code: 0, stdout: 'green' });
    expect(await synod(['get', 'color', '--stale'])).toMatchObject({ code: 0 });
    expect(await synod(['del', 'color'])).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^deleted/),
    });
    const deleted = await synod(['get', 'color']);
    expect(deleted.code).toBe(3);
    expect(deleted.stderr).toContain('KEY_NOT_FOUND');
  });

  it('stores a binary value from standard input', async () => {
    const bytes = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
    expect((await synod(['put', 'bytes', '-'], bytes)).code).toBe(0);
    const { document } = { document: JSON.parse((await synod(['get', 'bytes', '--json'])).stdout) };
    expect(Buffer.from(document.valueBase64, 'base64').equals(bytes)).toBe(true);
  });

  it('has one leader in the output of synod status', async () => {
    const { stdout, code } = await synod(['status']);
    expect(code).toBe(0);
    for (const id of ['n1', 'n2', 'n3']) expect(stdout).toMatch(new RegExp(`${id} +(leader|follower)`));
    expect(stdout.match(/ leader {2}/g)).toHaveLength(1);
  });

  it('returns the last written value from every node with linearizable reads', async () => {
    for (let count = 1; count <= 10; count++) {
      const revision = await cluster.put('counter', String(count));
      const responses = await Promise.all(
        ['n1', 'n2', 'n3'].map(async (id) => {
          const { url } = await cluster.node(id);
          return await fetchJson<{ value: string; modRevision: number }>(`${url}/v1/kv/counter`);
        }),
      );
      expect(responses).toEqual(
        responses.map(() => expect.objectContaining({ value: String(count), modRevision: revision })),
      );
    }
  });

  it('accepts writes on every node, and applies a repeated compare-and-set only once', async () => {
    const urls = (await cluster.cluster()).nodes.map(({ url }) => url);
    for (const [number, first] of urls.entries()) {
      const init = { method: 'POST', body: '{"absent":true,"value":"b"}' };
      const create = async (url: string) =>
        await readJson<{ revision: number }>(
          await fetch(`${url}/v1/kv/anywhere-${number}/compare-and-set`, init),
        );
      const result = await create(first);
      expect(result).toEqual({ succeeded: true, revision: expect.any(Number) });
      const current = { value: 'b', version: 1, modRevision: result.revision };
      for (const url of urls) expect(await create(url)).toMatchObject({ succeeded: false, current });
    }
  });

  it('loses no increments when many clients use compare-and-set concurrently', async () => {
    const url = `${cluster.gatewayUrl}/v1/kv/sum`;
    await cluster.put('sum', '0');
    const increment = async (): Promise<void> => {
      for (;;) {
        const { value, modRevision } = await readJson<{ value: string; modRevision: number }>(
          await fetch(url),
        );
        const body = JSON.stringify({ expectedModRevision: modRevision, value: String(Number(value) + 1) });
        const set = await readJson<{ succeeded: boolean }>(
          await fetch(`${url}/compare-and-set`, { method: 'POST', body }),
        );
        if (set.succeeded) return;
      }
    };
    await Promise.all(
      Array.from({ length: 8 }, async () => {
        for (let count = 0; count < 5; count++) await increment();
      }),
    );
    expect(await cluster.get('sum')).toBe('40');
  });

  it('lists keys with a prefix in byte order, up to a limit', async () => {
    for (const key of ['list/b', 'list/a', 'list/c', 'listing']) await cluster.put(key, key);
    const listed = await fetch(`${cluster.gatewayUrl}/v1/kv?prefix=list%2F&limit=2&keysOnly=true`);
    const { keys, count, more } = await readJson<{
      keys: { key: string; value?: string }[];
      count: number;
      more: boolean;
    }>(listed);
    expect(keys.map(({ key, value }) => [key, value])).toEqual([
      ['list/a', undefined],
      ['list/b', undefined],
    ]);
    expect([count, more]).toEqual([3, true]);
  });

  it('returns its log with summaries, and its events with reasons', async () => {
    await cluster.put('logged', 'yes');
    const log = await readJson<{ entries: { summary: string }[] }>(
      await fetch(`${cluster.gatewayUrl}/v1/log?last=5&node=${await cluster.leader()}`),
    );
    expect(log.entries.at(-1)?.summary).toBe('put "logged" = "yes"');
    const events = await fetch(`${cluster.gatewayUrl}/v1/cluster/events`);
    let text = '';
    for await (const chunk of events.body ?? []) {
      text += Buffer.from(chunk).toString();
      if (text.includes('"to":"leader"')) break;
    }
    expect(text).toMatch(/"type":"roleChanged"[^\n]*"reason":"/);
  });

  it('refuses faults from web pages of other origins', async () => {
    const response = await fetch(`${cluster.gatewayUrl}/v1/faults/n1/kill`, {
      method: 'POST',
      headers: { origin: 'http://evil.example' },
    });
    expect(response.status).toBe(403);
  });
});
