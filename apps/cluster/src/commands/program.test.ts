/** The command line. Each command that a message of any package names must exist, and a test must execute it. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { createProgram } from './program.js';

const root = new URL('../../../../', import.meta.url);
const read = (file: string) => readFileSync(new URL(file, root), 'utf8');

/** Remedies that a test in `apps/cluster/test` takes from the printed text, in the state in which it is printed. */
const fromText = {
  'backup.essential': ['recover-quorum'],
  'corrupt-alarm': ['alarm list', 'member remove', 'alarm disarm'],
  'diverged-node': ['resync'],
  members: ['member replace'],
  move: ['export'],
};
/** Commands that `remedies.test.ts` takes from the printed text too, and executes on the shipped deployment. */
const onDeployment = [
  ...Object.values(fromText).flat(),
  ...['demo', 'fault list', 'member add', 'member list', 'node', 'restore', 'wal clear-mark'],
];
/** Commands that it executes there in other ways, such as all commands of the alerts. */
const others = [
  ...['backup', 'certificates', 'compact', 'del', 'explain', 'fault'],
  ...['jobs', 'jobs remove', 'jobs run', 'may-stop', 'status'],
];
/** Commands that are executed only outside the deployment: by `etcd-command.test.ts` and `diagnosis.test.ts`. */
const elsewhere = ['etcd', 'member promote'];

it('messages name only commands and options that exist, and for which there is a test', async () => {
  const program = await createProgram('');
  const known = [...onDeployment, ...others, ...elsewhere];
  const named = new Set<string>();
  for (const [line, text = '', end] of sources().matchAll(
    /(?<![\w$@/.-]|\$ )synod ([a-z](?:\$\{[^}]*\}|[\w =-])*)(.?)/g,
  )) {
    const words = text.trim().split(/ +/);
    const path: Command[] = [];
    for (const word of words) {
      const next = (path.at(-1) ?? program).commands.find((command) => command.name() === word);
      if (next === undefined) break;
      path.push(next);
    }
    const command = path.at(-1);
    if (command === undefined) {
      // Prose, and the labels of formats.
      expect.soft(line).toMatch(/^synod (with|take|is|record|authority|\w+ \d)\b/);
      continue;
    }
    const choice = command.registeredArguments[0]?.argChoices?.find((each) => each === words[path.length]);
    named.add([...path.map((each) => each.name()), ...(choice ? [choice] : [])].join(' '));
    for (const flag of words.filter((word) => word.startsWith('--') && word !== '--help'))
      expect.soft(command.helpInformation(), line).toMatch(new RegExp(`${flag}(?![\\w-])`));
    const required = command.registeredArguments.filter((argument) => argument.required);
    if (end === '"' || end === '`')
      expect.soft(words.length - path.length, line).toBeGreaterThanOrEqual(required.length);
  }
  expect([...named].sort()).toEqual(known.sort());
  for (const name of onDeployment)
    expect(read('apps/cluster/test/remedies.test.ts')).toContain(`printed('${name}`);
  for (const [file, names] of Object.entries(fromText))
    for (const name of names)
      expect(read(`apps/cluster/test/${file}.test.ts`)).toMatch(new RegExp(`runPrinted\\(\\s*'${name}`));
});

it('the help of the demo begins with the options that a visitor needs', async () => {
  const help = (await createProgram('demo')).commands[0]?.helpInformation() ?? '';
  const [first = ''] = help.split('More options:');
  expect(first.match(/--[a-z-]+/g)?.join(' ')).toBe(
    '--engine --nodes --workers --port --data --smoke --help',
  );
});

it.each([
  'put key -Vabc',
  'put key -V',
  'put key --version',
  'put key -habc',
  'del -Vabc',
  'member remove -V',
])('"%s" is a usage error', async (line) => {
  await expect(parse(line)).rejects.toMatchObject({ code: 'commander.unknownOption' });
});

it.each(['-V', '--version'])('%s without a command prints the version', async (line) => {
  await expect(parse(line)).rejects.toMatchObject({ code: 'commander.version' });
});

it('accepts a value that begins with a dash after an option, and after --', async () => {
  const put = await parse('put --token-file -Vfile key -- -Vabc');
  expect(put?.args).toEqual(['key', '-Vabc']);
  expect(put?.opts()).toMatchObject({ tokenFile: '-Vfile' });
});

it.each([
  ['backup file --data a --data=b', '--data'],
  ['certificates --hosts a --hosts b', '--hosts'],
  ['demo --keeps-history --keeps-history=false', '--keeps-history'],
  ['wal dump directory --from 1 --from 2', '--from'],
])('"%s" is refused, because one value would be dropped', async (line, flag) => {
  await expect(parse(line)).rejects.toThrow(`${flag} is given twice`);
});

it('accepts a repeated option if no value is dropped', async () => {
  const status = await parse('status --endpoint a --endpoint b --json --json --cacert c --cacert c');
  expect(status?.opts()).toMatchObject({ endpoint: 'a,b', json: true, cacert: 'c' });
});

/** Parses a command line without printing or executing anything, and returns its command. */
async function parse(line: string): Promise<Command | undefined> {
  const words = line.split(' ');
  const program = await createProgram(words[0] ?? '');
  const command = program.commands.find((each) => each.name() === words[0]);
  command?.action(() => {});
  for (const each of [program, ...program.commands, ...(command?.commands ?? [])])
    each.configureOutput({ writeOut() {}, writeErr() {} });
  await program.parseAsync(words, { from: 'user' });
  return command;
}

/** Returns the product's code without comments, and with concatenated strings joined. */
function sources(): string {
  const packages = readdirSync(new URL('packages', root)).filter((name) => !name.includes('.'));
  return ['apps/cluster/src', ...packages.map((name) => `packages/${name}/src`)]
    .filter((folder) => existsSync(new URL(folder, root)))
    .flatMap((folder) =>
      readdirSync(new URL(folder, root), { recursive: true }).map((file) => `${folder}/${file}`),
    )
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .map(read)
    .join('\n')
    .replaceAll(/^ *(\/\/|\/?\*).*/gm, '')
    .replaceAll(/['`] \+\n *['`]/g, '');
}
