/** Tests real nodes that are killed and restarted, with intact and with damaged disks. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { cleanUp, reservePorts, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ClusterProcess, runSynod } from './cluster-process.js';
import { adviceAt } from './printed-commands.js';

let cluster: ClusterProcess;

async function segments(id: string): Promise<readonly string[]> {
  const folder = path.join(cluster.data, id, 'wal');
  const names = (await fs.readdir(folder)).filter((name) => name.endsWith('.log'));
  return names.sort().map((name) => path.join(folder, name));
}

/** Removes the preallocated zeros at the end of a segment. */
function withoutZeros(bytes: Buffer): Buffer {
  return bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1);
}

/** Starts a cluster that the tests of a suite share. Only the last of them may leave it damaged. */
function shareCluster(...args: readonly string[]): void {
  beforeAll(async () => {
    cluster = await ClusterProcess.start({ args });
  });
  afterAll(cleanUp);
}

describe('restarts', () => {
  shareCluster();

  it('a torn tail is removed at the start, and no acknowledged data is lost', async () => {
    await cluster.fill(0, 50);
    const follower = await cluster.follower();
    await cluster.kill(follower);
    const last = (await segments(follower)).at(-1) ?? '';
    const whole = await fs.readFile(last);
    // Appends the beginning of a frame, like a write that was interrupted by a power failure.
    const frame = whole.lastIndexOf(whole.subarray(0, 1));
    await fs.appendFile(last, whole.subarray(frame, frame + 9));
    await cluster.restart(follower);
    expect(await cluster.hashes()).toHaveLength(1);
    const written = withoutZeros(whole);
    expect((await fs.readFile(last)).subarray(0, written.length).equals(written)).toBe(true);
    const events = await fetch(`${(await cluster.node(follower)).url}/v1/events`);
    let text = '';
    for await (const chunk of events.body ?? []) {
      text += Buffer.from(chunk).toString();
      if (text.includes('"admitted"') || text.includes('tornTailCut')) break;
    }
    expect(text).toContain('tornTailCut');
  });

  it('a restarted majority still has all acknowledged writes', async () => {
    await cluster.fill(100, 200);
    await Promise.all([cluster.kill('n1'), cluster.kill('n2')]);
    const write = await fetch(`${cluster.gatewayUrl}/v1/kv/a`, {
      method: 'PUT',
      body: 'b',
      headers: { 'synod-timeout-ms': '1000' },
    });
    expect([503, 504]).toContain(write.status);
    await cluster.restartOnly('n1');
    await cluster.restartOnly('n2');
    await cluster.leader();
    for (let number = 100; number < 200; number++)
      expect(await cluster.get(`key-${number}`)).toBe(`value-${number}`);
  });

  it('a directory that another process uses is refused', async () => {
    const { addresses, cluster: name } = await cluster.status('n1');
    const second = await runSynod([
      ...['node', '--id', 'n1', '--cluster', name, '--data', path.join(cluster.data, 'n1')],
      ...['--peers', `n1=${addresses.peer}`, '--client-listen', '127.0.0.1:0'],
    ]);
    expect(second.code).toBe(13);
    expect(second.stderr).toContain('STORAGE_LOCKED');
  });

  it('synod demo prints the reasons if a majority of the nodes cannot start', async () => {
    await cluster.fill(0, 20);
    await cluster.stop();
    for (const id of ['n1', 'n2']) {
      const [first = ''] = await segments(id);
      const bytes = await fs.readFile(first);
      bytes.fill(0xff, 40, 60);
      await fs.writeFile(first, bytes);
      // Without its highest term, a node cannot have its log repaired.
      await fs.rm(path.join(cluster.data, id, 'log-end'));
    }
    const port = String(await reservePorts(60));
    const { code, stderr } = await runSynod(['demo', '--bare', '--data', cluster.data, '--port', port]);
    expect(code).toBe(10);
    expect(stderr).toMatch(
      /node n1 ended with exit code 10[\s\S]*node n2 ended with exit code 10|node n2 ended[\s\S]*node n1 ended/,
    );
    expect(stderr).toContain('too few nodes are running');
  });
});

describe('restarts with snapshots', () => {
  shareCluster('--snapshot-entries', '100', '--retained-entries', '50');

  it('a node that lacks discarded entries receives a snapshot', async () => {
    await cluster.fill(0, 50);
    const leader = await cluster.leader();
    const behind = await cluster.follower();
    await cluster.kill(behind);
    await cluster.fill(50, 450);
    await waitFor('entries to be discarded', async () => {
      const { engine } = await cluster.status(leader);
      return (engine?.firstIndex ?? 0) > 200;
    });
    await cluster.restart(behind);
    const { replica } = await cluster.status(behind);
    expect(replica?.snapshotsReceived).toBe(1);
    expect(await cluster.hashes()).toHaveLength(1);
    expect(await cluster.get('key-449')).toBe('value-449');
    // Restarts it again, so that it uses the snapshot on its own disk.
    await cluster.kill(behind);
    await cluster.restart(behind);
    expect(await cluster.hashes()).toHaveLength(1);
  });

  it('a cluster that was stopped and started again has all data', async () => {
    await cluster.fill(1000, 1300);
    await cluster.stop();
    cluster = await ClusterProcess.start({ data: cluster.data });
    expect(await cluster.get('key-1000')).toBe('value-1000');
    expect(await cluster.get('key-1299')).toBe('value-1299');
    expect(await cluster.hashes()).toHaveLength(1);
  });
});

describe('disk damage', () => {
  beforeEach(async () => {
    cluster = await ClusterProcess.start();
  });
  afterEach(cleanUp);

  it('a changed byte in the log is repaired; if the term is lost too, it stops the node with file and offset', async () => {
    for (let count = 0; count < 20; count++) await cluster.put('key', `value-${count}`);
    const follower = await cluster.follower();
    await cluster.kill(follower);
    const changeByte = async () => {
      const [first = ''] = await segments(follower);
      const bytes = await fs.readFile(first);
      const middle = Math.floor(withoutZeros(bytes).length * 0.9);
      bytes[middle] = (bytes[middle] ?? 0) ^ 0x10;
      await fs.writeFile(first, bytes);
      return middle;
    };
    await changeByte();
    await cluster.restart(follower);
    // The error names the start of a batch. A follower that lags would store many of these puts in one.
    for (let count = 0; count < 20; count++) {
      await cluster.put('key', `value-${count}`);
      expect(await cluster.hashes()).toHaveLength(1);
    }
    await cluster.kill(follower);
    const middle = await changeByte();
    await fs.rm(path.join(cluster.data, follower, 'log-end'));
    await cluster.restartOnly(follower);
    const exit = await cluster.exitOf(follower);
    expect(exit.code).toBe(10);
    expect(exit.message).toMatch(/STORAGE_CORRUPT: wal\/\S+ is damaged at offset \d+: expected .* found/);
    expect(exit.message).toContain('copy the directory first');
    expect(exit.message).toContain(`recover-quorum --data ${path.join(cluster.data, follower)}`);
    const [, offset] = /at offset (\d+)/.exec(exit.message) ?? [];
    expect(Math.abs(Number(offset) - middle)).toBeLessThan(400);
    await cluster.up.printed('STORAGE_CORRUPT');
    expect(cluster.up.stderr).toContain(`node ${follower} ended with exit code 10`);
    await cluster.put('after', 'yes');
    expect(await cluster.get('after')).toBe('yes');
  });

  it('a voter whose disk was wiped is refused, and the others continue', async () => {
    await cluster.fill(0, 20);
    const follower = await cluster.follower();
    await cluster.kill(follower);
    await fs.rm(path.join(cluster.data, follower), { recursive: true });
    await cluster.restartOnly(follower);
    const exit = await cluster.exitOf(follower);
    expect(exit.code).toBe(11);
    expect(exit.message).toMatch(/INCARNATION_LOST: .*wiped.*Restore the original directory/);
    await cluster.put('after', 'yes');
    expect(await cluster.get('after')).toBe('yes');
  });
});

describe('a node that was started on a wrong directory', () => {
  shareCluster();

  it.each([
    ['OTHER_EPOCH', 'put its earlier directory back'],
    ['DATA_LOST', 'with its own directory'],
  ])('votes again with its own directory, as the finding %s advises', async (code, advice) => {
    const scratch = await temporaryDirectory('wrong');
    const directory = path.join(cluster.data, 'n3');
    const { cluster: name } = await cluster.status('n1');
    await runSynod(['backup', `${scratch}/backup`, '--endpoint', cluster.gatewayUrl]);
    await runSynod(['restore', `${scratch}/backup`, '--data', `${scratch}/restored`, '--cluster', name]);
    await cluster.put(`${code}-before`, 'kept');
    await cluster.kill('n3');
    await fs.rename(directory, `${scratch}/own`);
    if (code === 'OTHER_EPOCH') await fs.rename(`${scratch}/restored/n3`, directory);
    await cluster.restartOnly('n3');
    expect(await adviceAt(cluster.gatewayUrl, code)).toContain(advice);
    await cluster.put(`${code}-meanwhile`, 'kept');

    if (code === 'OTHER_EPOCH') await cluster.kill('n3');
    await cluster.exitOf('n3');
    await cluster.kill('n1');
    await fs.rm(directory, { recursive: true });
    await fs.rename(`${scratch}/own`, directory);
    await cluster.restartOnly('n3');
    await cluster.leader('n1');
    for (const key of [`${code}-before`, `${code}-meanwhile`]) expect(await cluster.get(key)).toBe('kept');
    await cluster.restart('n1');
    expect(await cluster.hashes()).toHaveLength(1);
  });
});
