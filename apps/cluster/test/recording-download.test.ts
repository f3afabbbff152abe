import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { createMembership, logStart } from '@synod/core';
import { EngineRecorder, readRecording } from '@synod/core/recording';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { expect, it, onTestFinished } from 'vitest';
import { forwardRecordings } from '../src/gateway/forward-recordings.js';
import { NodeDirectory } from '../src/gateway/node-directory.js';
import { type HttpRoute, HttpServer } from '../src/http/http-server.js';
import { runSynod, temporaryDirectory } from './cluster-process.js';

const ids = ['n1', 'n2', 'n3'];

async function serve(handler: HttpRoute['handler']): Promise<string> {
  const server = new HttpServer([{ method: 'GET', path: '/v1/recording', handler }]);
  onTestFinished(() => server.close(0));
  return `http://127.0.0.1:${await server.listen('127.0.0.1', 0)}`;
}

/** Serves a short recording. All nodes but n3 close the connection within the last block. */
async function serveNode(id: string) {
  const recovered = { discarded: logStart, entries: [] };
  const engine = createRaftEngine({ id, group: 0, seed: 1, membership: createMembership(ids), recovered });
  const blocks: Uint8Array[] = [];
  new EngineRecorder(engine, {
    codec: raftMessageCodec,
    nowUs: () => 0,
    write: (block) => blocks.push(block),
  }).end('done');
  const bytes = Buffer.concat(blocks);
  const url = await serve((_, outgoing) => {
    if (id === 'n3') outgoing.end(bytes);
    else outgoing.write(bytes.subarray(0, -5), () => outgoing.destroy());
    return 'streamed';
  });
  return { id, url };
}

it('saves the other recordings and warns if nodes die during a download', async () => {
  const directory = await temporaryDirectory('download');
  onTestFinished(() => fs.rm(directory, { recursive: true }));
  const nodes = new NodeDirectory(await Promise.all(ids.map(serveNode)));
  const gateway = await serve((request, outgoing) => forwardRecordings(nodes, request, outgoing));
  const file = path.join(directory, 'download');
  expect(await runSynod(['recording', file, '--endpoint', gateway])).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('warning: the download from n1,n2 was interrupted'),
  });
  const last = readRecording([await fs.readFile(file)]).at(-1) ?? expect.unreachable();
  expect(last.node).toBe('n3');
  expect([...last.records(raftMessageCodec)].at(-1)).toMatchObject({ type: 'end' });
});
