import * as fs from 'node:fs/promises';
import * as net from 'node:net';
import * as os from 'node:os';
import * as path from 'node:path';
import { createMembership, logStart } from '@synod/core';
import { readRecording } from '@synod/core/recording';
import type { NodeStatus } from '@synod/node';
import { parseSettings, timingOf } from '@synod/node/internal';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { NodeRecording, RecentTraffic } from '@synod/telemetry/internal';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { type HttpRequest, HttpServer, readTimeoutMs, recordingRoute } from '../http/internal.js';
import { appliedFiles } from './applied-files.js';

let directory: string;

beforeEach(async () => {
  directory = await fs.mkdtemp(path.join(os.tmpdir(), 'synod-recording-'));
  return () => fs.rm(directory, { recursive: true });
});

/** Starts to record a cluster of one node. */
async function record(incarnation = 'a1') {
  const policy = { directory, bytesMax: 1_000_000 };
  const recording = await NodeRecording.open({ node: 'n1', incarnation }, policy, () => {});
  const recovered = { discarded: logStart, entries: [] };
  const engine = recording.watch(
    createRaftEngine({ id: 'n1', seed: 1, membership: createMembership(['n1']), recovered }),
    {
      cluster: 'test',
      codec: raftMessageCodec,
      commitIndexOf: (message) => ('entries' in message ? message.commitIndex : 0),
    },
    timingOf(parseSettings({}, 'node')),
  );
  engine.step({ type: 'campaign' });
  await recording.newest(1, 0);
  return { recording, engine };
}

describe('a download of the recording', () => {
  async function serve() {
    const { recording, engine } = await record();
    const status = { appliedIndex: 0, engine: engine.status() };
    const replica = { status: () => status as NodeStatus };
    const recordedFiles = async (_: unknown, request?: HttpRequest) =>
      await appliedFiles(
        await recording.newest(2 ** 24, 0),
        recording,
        replica,
        request ? readTimeoutMs(request) : 1,
      );
    const server = new HttpServer([recordingRoute({ recordedFiles })]);
    onTestFinished(() => server.close(0).then(() => recording.close('done')));
    const port = await server.listen({ host: '127.0.0.1', port: 0 });
    const request = async () =>
      (await fetch(`http://127.0.0.1:${port}/v1/recording`, { headers: { 'synod-timeout-ms': '1' } })).status;
    return { engine, status, port, request };
  }

  it('is refused until the node has caught up with a peer whose entries it rejected', async () => {
    const { engine, status, request } = await serve();
    const append = { term: 5, prevLogIndex: 9, prevLogTerm: 5, entries: [], commitIndex: 9 };
    engine.step({ type: 'receive', message: { type: 'appendEntries', from: 'n2', to: 'n1', ...append } });
    expect(await request()).toBe(503);
    status.appliedIndex = 9;
    expect(await request()).toBe(200);
  });

  it('is refused until the node has applied what it has committed itself', async () => {
    const { status, request } = await serve();
    status.engine = { ...status.engine, commitIndex: 9 };
    expect(await request()).toBe(503);
  });

  it('omits earlier starts while the node cannot know whether it is behind', async () => {
    await (await record()).recording.close('done');
    const { status, port } = await serve();
    const startsAs = async (role: 'follower' | 'leader') => {
      status.engine = { ...status.engine, role };
      const bytes = await (await fetch(`http://127.0.0.1:${port}/v1/recording`)).arrayBuffer();
      return readRecording([new Uint8Array(bytes)]).map(({ run }) => run);
    };
    expect(await startsAs('follower')).toEqual([2]);
    expect(await startsAs('leader')).toEqual([1, 2]);
  });

  it('omits the files of an earlier cluster with the same name', async () => {
    await (await record('b2')).recording.close('done');
    const { status, port } = await serve();
    status.engine = { ...status.engine, role: 'leader' };
    const bytes = await (await fetch(`http://127.0.0.1:${port}/v1/recording`)).arrayBuffer();
    expect(readRecording([new Uint8Array(bytes)])).toMatchObject([{ run: 2 }]);
  });

  it('is refused while two others run, and possible again after they were aborted', async () => {
    // A sparse file that is larger than the buffers of a socket, so that a download lasts while nobody reads it.
    const position = { run: 1, part: 1, incarnation: 'a1', writtenMs: 0 };
    const file = { ...position, path: path.join(directory, 'large'), bytes: 2 ** 30 };
    await fs.writeFile(file.path, '');
    await fs.truncate(file.path, file.bytes);
    const server = new HttpServer(
      [recordingRoute({ recordedFiles: async () => [file] })],
      {},
      {},
      new RecentTraffic(),
    );
    onTestFinished(() => server.close(0));
    const port = await server.listen({ host: '127.0.0.1', port: 0 });
    const request = async () =>
      (await fetch(`http://127.0.0.1:${port}/v1/recording`, { method: 'HEAD' })).status;
    const sockets = Array.from({ length: 5 }, () => net.connect(port, '127.0.0.1'));
    for (const socket of sockets) socket.write('GET /v1/recording HTTP/1.1\r\nhost: a\r\n\r\n');
    await expect.poll(() => server.refusals.TOO_MANY_STREAMS, { timeout: 10_000 }).toBe(3);
    for (const socket of sockets) socket.destroy();
    await expect.poll(request, { timeout: 10_000 }).toBe(200);
  });
});
