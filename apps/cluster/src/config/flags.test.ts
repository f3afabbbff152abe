import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import type { ProgramSettings } from '@synod/node/internal';
import { afterAll, describe, expect, it } from 'vitest';
import { type Flags, readFlags } from './flags.js';
import { directoryOf } from './read-node-options.js';

const root = await fs.mkdtemp(path.join(os.tmpdir(), 'synod-precedence-'));
afterAll(() => fs.rm(root, { recursive: true }));

/** The places of a value, from the lowest precedence to the highest. */
const places = ['file', 'ETCD_', 'SYNOD_', 'flag'] as const;
type Place = (typeof places)[number];

/** Reads values such as `log-level=warn`, which are separated by spaces, from each place. */
async function readPlaces(given: { readonly [Name in Place]?: string }): Promise<Flags> {
  const entriesOf = (place: Place) =>
    [...(given[place] ?? '').matchAll(/([\w-]+)=(\S*)/g)].map(([, name = '', text]) => [name, text] as const);
  const variables = (['ETCD_', 'SYNOD_'] as const).flatMap((prefix) =>
    entriesOf(prefix).map(([name, text]) => [prefix + name.replaceAll('-', '_').toUpperCase(), text]),
  );
  const args = entriesOf('flag').map(([name, text]) => `--${name}=${text}`);
  if (given.file !== undefined) {
    const file = path.join(root, 'etcd.yml');
    await fs.writeFile(file, JSON.stringify(Object.fromEntries(entriesOf('file'))));
    args.push(`--config-file=${file}`);
  }
  return await readFlags('etcd', args, Object.fromEntries(variables));
}

/** Ways to write one choice, with their results. Those of Synod also exist as `SYNOD_` variables. */
type Spelling = readonly [owner: 'etcd' | 'synod' | 'both', written: string, result: unknown];

const choices: [string, (settings: ProgramSettings) => unknown, readonly Spelling[]][] = [
  [
    'an alias',
    ({ snapshotEntries }) => snapshotEntries,
    [
      ['synod', 'snapshot-entries=1', 1],
      ['etcd', 'snapshot-count=2', 2],
      ['etcd', 'experimental-snapshot-count=3', 3],
    ],
  ],
  [
    'a feature gate',
    ({ checksAtStart }) => checksAtStart,
    [true, false].flatMap((isOn): Spelling[] => [
      ['synod', `checks-at-start=${isOn}`, isOn],
      ['etcd', `initial-corrupt-check=${isOn}`, isOn],
      ['etcd', `feature-gates=InitialCorruptCheck=${isOn}`, isOn],
      ['etcd', `feature-gates=AllAlpha=${isOn}`, isOn],
    ]),
  ],
  [
    'the compaction',
    ({ autoCompactionMs, autoCompactionRevisions }) => [autoCompactionMs, autoCompactionRevisions],
    [
      ['synod', 'auto-compaction-ms=1', [1, 0]],
      ['synod', 'auto-compaction-revisions=2', [0, 2]],
      ['etcd', 'auto-compaction-mode=periodic auto-compaction-retention=3s', [3000, 0]],
      ['etcd', 'auto-compaction-mode=revision auto-compaction-retention=4', [0, 4]],
      ['etcd', 'auto-compaction-retention=0', [0, 0]],
    ],
  ],
  [
    'the format of the log',
    ({ logFormat }) => logFormat,
    [
      ['both', 'log-format=auto', 'auto'],
      ['etcd', 'logger=zap', 'json'],
      ['etcd', 'logger=capnslog', 'text'],
    ],
  ],
  [
    'the level of the log',
    ({ verbose, logLevel }) => (verbose ? 'debug' : logLevel),
    [
      ['both', 'log-level=warn', 'warn'],
      ['synod', 'verbose=true', 'debug'],
      ['etcd', 'debug=true', 'debug'],
    ],
  ],
];

describe('precedence in synod etcd', () => {
  const pairs = places.flatMap((low, at) => places.slice(at + 1).map((high) => [high, low] as const));

  describe.each(choices)('%s', (_choice, resultOf, spellings) => {
    const spellingsIn = (place: Place) =>
      spellings.filter(([owner]) =>
        place === 'SYNOD_' ? owner !== 'etcd' : place !== 'ETCD_' || owner !== 'synod',
      );

    it.each(pairs)("%s overrides %s in every spelling, but a file replaces etcd's", async (high, low) => {
      for (const [owner, higher, higherResult] of spellingsIn(high))
        for (const [, lower, lowerResult] of spellingsIn(low)) {
          const { settings } = await readPlaces({ [high]: higher, [low]: lower });
          const isReplaced = low === 'file' && high !== 'SYNOD_' && owner !== 'synod';
          expect(resultOf(settings), `${higher} and ${lower}`).toEqual(
            isReplaced ? lowerResult : higherResult,
          );
        }
    });
  });

  it.each([
    [
      { ETCD_: 'auto-compaction-mode=revision', flag: 'auto-compaction-retention=7' },
      { autoCompactionRevisions: 7 },
    ],
    [
      { flag: 'checks-at-start=false feature-gates=AllAlpha=true' },
      { checksAtStart: false, checkpointsLeases: true },
    ],
    [{ ETCD_: 'log-level=warn', flag: 'debug=false' }, { logLevel: 'warn' }],
    [{ file: 'trusted-ca-file=ca.pem', flag: 'trusted-ca-file=' }, { clientCa: 'ca.pem' }],
  ])('%o gives %o', async (given, settings) => {
    expect((await readPlaces(given)).settings).toMatchObject(settings);
  });

  it("uses the file's data directory, and warns about etcd's variable", async () => {
    const { settings, notes } = await readPlaces({
      file: 'data-dir=a',
      ETCD_: 'data-dir=b',
      flag: 'engine=paxos',
    });
    expect(settings).toMatchObject({ directory: 'a', engine: 'paxos' });
    expect(notes).toEqual([expect.stringMatching(/^ETCD_DATA_DIR has no effect: only .* is read/)]);
  });
});

describe('a repeated flag', () => {
  it.each([
    ['--data a --data b', '--data is given twice'],
    ['--data a --data-dir b', '--data and --data-dir are the same setting'],
    ['--verbose --verbose=false', '--verbose is given twice'],
  ])('is refused by synod node: %s', async (line, problem) => {
    await expect(readFlags('node', line.split(' '))).rejects.toThrow(problem);
  });

  it('is accepted with the same value, or if the other value is that of a variable', async () => {
    const { settings } = await readFlags('node', ['--data=a', '--data=a'], { SYNOD_DATA: 'b' });
    expect(settings.directory).toBe('a');
  });

  it('has its last value in synod etcd, as in etcd', async () => {
    expect((await readFlags('etcd', ['--data-dir=a', '--data-dir=b'])).settings.directory).toBe('b');
  });
});

describe('a configuration file', () => {
  const read = async (yaml: string | Uint8Array) => {
    const file = path.join(root, 'node.yml');
    await fs.writeFile(file, yaml);
    return (await readFlags('node', ['--config-file', file])).settings;
  };

  it('is refused if it has two values for one setting', async () => {
    await expect(read('data: a\ndata-dir: b\n')).rejects.toThrow('are the same setting');
  });

  it('keeps names that look like numbers as they are written', async () => {
    const settings = await read('cluster: 1.10\nid: 010\nquota-bytes: 1e9\nkeeps-history: True\nwal-dir:\n');
    expect(settings).toMatchObject({ cluster: '1.10', id: '010', quotaBytes: 1e9, keepsHistory: true });
  });

  it("reads YAML's numbers under etcd's names", async () => {
    const settings = await read(
      'experimental-watch-progress-notify-interval: 0x12A05F200\nsnapshot-count: 0x0\n',
    );
    expect(settings.progressIntervalMs).toBe(5_000);
  });

  it.each(['id: a\nid: b', 'id: a\n---\ntoken-file: b'])(
    'refuses %j, of which a part would be ignored',
    async (yaml) => {
      await expect(read(yaml)).rejects.toThrow(/remove it/);
    },
  );

  it.each(['\r', '\r\n'])('reads the same with the line end %j', async (end) => {
    const yaml = '# The first node\nid: n1\ndata: >-\n  a\n  b\n';
    expect(await read(`\ufeff${yaml.replaceAll('\n', end)}`)).toEqual(await read(yaml));
  });

  it.each([
    ['is encoded in UTF-16: save it as UTF-8', Buffer.from('\ufeffid: n1\r\n', 'utf16le')],
    ['is encoded in UTF-16: save it as UTF-8', Buffer.from('\ufeff# id: n1\n', 'utf16le').swap16()],
    ['line 1 has a zero byte, as in UTF-16', Buffer.from('# id: n1\n', 'utf16le')],
    ['line 2 is not encoded in UTF-8', Buffer.from('id: n1\ndata: "données"\n', 'latin1')],
    ['line 2 has the invisible character U+00A0', 'id: n1\ndata:\u00a0a\ncluster: c\n'],
    ['line 1 has the invisible character U+00A0', 'data:\u00a0a\n'],
    ['line 2 has the invisible character U+00A0', 'id: n1\rdata: a\u00a0\r'],
    ['line 2 has the invisible character U+200B', 'id: n1\n\u200bdata: a\n'],
  ])('is refused with its cause: %s', async (cause, content) => {
    await expect(read(content)).rejects.toThrow(cause);
  });

  it('may have any character in a comment, and invisible ones in quotes', async () => {
    const comment = Buffer.from('# données\n', 'latin1');
    const settings = await read(Buffer.concat([comment, Buffer.from('data: "a\u00a0b" # \u00a0\n')]));
    expect(settings.directory).toBe('a\u00a0b');
  });

  it('expands neither variables nor the home directory', async () => {
    expect((await read('data: ~/$STORE\n')).directory).toBe('~/$STORE');
  });

  it("refuses one of Synod's keys without a value", async () => {
    await expect(read('token-file:\n')).rejects.toThrow(/token-file in .* is empty/);
  });
});

describe("etcd's syntax", () => {
  const read = async (given: string) => {
    if (given.startsWith('--')) return await readFlags('etcd', [given]);
    const file = path.join(root, 'syntax.yml');
    await fs.writeFile(file, given);
    return await readFlags('etcd', ['--config-file', file]);
  };

  // etcd 3.4.23 creates these directories.
  it.each([
    ['common: &common\n  data-dir: a\n<<: *common', 'a'],
    ['data-dir: a\n<<: {data-dir: b}', 'b'],
    ['<<: {data-dir: b}\ndata-dir: a', 'a'],
    ['<<: [{data-dir: a}, {data-dir: b}]', 'a'],
    ['"<<": {data-dir: b}', 'default.etcd'],
    ['data-dir: a\nData-Dir: b', 'a'],
    ['Data-Dir: b\nDATA-DIR: a', 'b'],
    ['Data-Dir: b\ndata-dir:', 'b'],
    ['Data-Dir: b\ndata-dir: ""', 'default.etcd'],
    ['data-dir: a\ndata-dir:', 'default.etcd'],
    ['data-dir: a\n---\ndata-dir: b', 'a'],
    ['data-dir: !!binary YWJj', 'abc'],
    ['data-dir: 2024-01-01', '2024-01-01'],
    ['NAME: x', 'x.etcd'],
    ['id: x\ndata-dir: a', 'a'],
    ['name: ""\ndata-dir: a', 'a'],
  ])("chooses etcd's directory for %j", async (yaml, directory) => {
    expect(directoryOf(await read(yaml))).toBe(directory);
  });

  it.each([
    'dataDir: a',
    'data: a',
    'data-dir: a\ndata: b',
    'experimental-data-dir: a',
    'id: a',
    'id: a\ndata-dir: ""',
    'name: ""',
    'client-transport-security:\n  data-dir: a',
    'client-transport-security:\n  name: a',
  ])('refuses %j, where etcd would use another directory', async (yaml) => {
    await expect(read(yaml)).rejects.toThrow(/etcd would use another data directory.* with the key data-dir/);
  });

  it.each([
    ['data-dir: {a: b}', /must be a single value/],
    ['a: &a {<<: *a}', /contains itself/],
    ['data-dir: *a', /cannot be read/],
    ['<<: a', /<< must consist of lines/],
  ])('refuses %j', async (yaml, message) => {
    await expect(read(yaml)).rejects.toThrow(message);
  });

  it.each([
    ['name: a\nname: b\n---\n', { name: 'b' }],
    ['quota-backend-bytes: 8_589_934_592', { quotaBytes: 2 ** 33 }],
    ['snapshot-count: 010', { snapshotEntries: 8 }],
    ['experimental-watch-progress-notify-interval: 5_000_000', { progressIntervalMs: 5 }],
    ['strict-reconfig-check: n', { strictReconfigCheck: false }],
    ['self-signed-cert-validity: 0', { selfSignedCertValidity: 1 }],
    ['Client-Transport-Security:\n  <<: {Trusted-CA-File: ca.pem}', { clientCa: 'ca.pem' }],
    ['--log-level=DPANIC', { logLevel: 'error' }],
    ['--bcrypt-cost=3', { bcryptCost: 10 }],
    ['--max-concurrent-streams=0', { streamsMax: 2 ** 32 - 1 }],
    ['--auth-token-ttl=0', { authTokenTtlSeconds: 300 }],
    ['--watch-progress-notify-interval=+1.s2000µs', { progressIntervalMs: 1_002 }],
    ['--watch-progress-notify-interval=-5s', { progressIntervalMs: 600_000 }],
  ])('reads %j', async (given, settings) => {
    expect((await read(given)).settings).toMatchObject(settings);
  });
});
