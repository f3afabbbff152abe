/** Tests command output in shell pipes with slow readers and closed pipes, and in files on a full disk. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess, synodFile } from './cluster-process.js';

/** Capacity of a pipe on Linux. */
const pipeBytes = 65_536;
/** A value that is longer than all buffers between two processes. */
const value = Array.from({ length: 130_000 }, (_, line) => String(line).padStart(7, '0')).join('\n');

let cluster: ClusterProcess;
let directory: string;

/** Runs a shell pipeline. Its exit code is that of the last program that failed. */
const run = (script: string) =>
  new Subprocess(['bash', '-o', 'pipefail', '-c', script], {
    env: {
      SYNOD_ENDPOINT: cluster.gatewayUrl,
      NODE: process.execPath,
      SYNOD: synodFile,
      RECORDINGS: path.join(directory, 'recordings-copy'),
      STOPPED: path.join(directory, 'n1-copy'),
    },
  }).ended;

beforeAll(async () => {
  directory = await temporaryDirectory('piped');
  cluster = await ClusterProcess.start({
    nodes: 1,
    data: path.join(directory, 'cluster'),
    args: ['--record', path.join(directory, 'recordings')],
  });
  await cluster.put('large', value);
  // One at a time: concurrent writes share their events, so the length of the recording would depend on timing.
  for (let count = 0; count < 1200; count++) await cluster.put(`key-${count % 8}`, `value ${count}`);
  await cluster.kill('n1');
  await fs.cp(path.join(cluster.data, 'n1'), path.join(directory, 'n1-copy'), { recursive: true });
  await fs.cp(path.join(directory, 'recordings'), path.join(directory, 'recordings-copy'), {
    recursive: true,
  });
  await cluster.restart('n1');
});

afterAll(cleanUp);

it('put refuses an input that has no end', async () => {
  const { stderr } = await run('yes | "$NODE" "$SYNOD" put endless -');
  expect(stderr).toContain('TOO_LARGE: standard input has more than 32');
});

describe('output to a pipe', () => {
  it('is complete if the reader is slow', async () => {
    const { code, stdout } = await run('"$NODE" "$SYNOD" get large | (sleep 1; cat)');
    expect([code, stdout.length, stdout === value]).toEqual([0, value.length, true]);
  });

  it.each([
    ['get --json', 'get large --json'],
    ['replay', 'replay --all "$RECORDINGS"'],
    ['wal dump', 'wal dump --json "$STOPPED"'],
  ])('of %s is the same as in a file', async (_name, command) => {
    const piped = await run(`"$NODE" "$SYNOD" ${command} | (sleep 1; cat)`);
    const filed = await run(`"$NODE" "$SYNOD" ${command} > "$STOPPED.txt"; cat "$STOPPED.txt"`);
    expect(piped.code).toBe(0);
    expect(piped.stdout.length).toBeGreaterThan(pipeBytes);
    expect(piped.stdout === filed.stdout).toBe(true);
  });

  it.each([
    ['get', 'get large'],
    ['replay', 'replay --all "$RECORDINGS"'],
    ['wal dump', 'wal dump --json "$STOPPED"'],
  ])(
    'ends without an error message and with the exit code of SIGPIPE if the reader closes the pipe: %s',
    async (_name, command) => {
      const { code, stdout, stderr } = await run(`"$NODE" "$SYNOD" ${command} | head -n 1`);
      expect([code, stderr, stdout.split('\n').length]).toEqual([141, '', 2]);
    },
  );

  it('releases the lock of the directory if the reader closes the pipe', async () => {
    await run('"$NODE" "$SYNOD" wal dump --json "$STOPPED" | head -n 1');
    expect(await fs.readdir(path.join(directory, 'n1-copy'))).not.toContain('lock');
  });
});

describe('output to a file', () => {
  it('fails with an error if the disk is full', async () => {
    const { code, stderr } = await run('"$NODE" "$SYNOD" get large > /dev/full');
    expect(code).toBe(1);
    expect(stderr).toMatch(/output cannot be written: .*ENOSPC/);
  });
});
