/** `npm run lab -- attacks`: attacks the ports of a running cluster and prints a table of the results. */
import { writeFile } from 'node:fs/promises';
import { Command, InvalidArgumentError } from 'commander';
import { AttackedCluster } from './attacked-cluster.js';
import { attacks } from './attacks.js';
import { type Outcome, tryAttack } from './trial.js';

interface Flags {
  readonly scale: number;
  readonly only?: string;
  readonly brief?: boolean;
  readonly out?: string;
}

/** The subcommand `attacks`. */
export const command = new Command('attacks')
  .description('Attacks the ports of a cluster of three processes while a healthy client writes to it.')
  .option('--scale <fraction>', 'fraction of the full number of inputs, above 0 to 1', parseScale, 1)
  .option('--only <text>', 'runs only attacks whose name contains this text')
  .option('--brief', 'skips attacks that have to wait for timeouts')
  .option('--out <file>', 'also writes the table to a file')
  .addHelpText(
    'after',
    '\nExit code 1: an attack had an unexpected effect.\n\nExample:\n  $ npm run lab -- attacks --scale 0.1',
  )
  .action(async (flags: Flags) => {
    const outcomes = await run(flags);
    process.exitCode = outcomes.some(({ problems }) => problems.length > 0) ? 1 : 0;
  });

const heading = [
  '| attack | inputs | s | memory growth, MiB | acknowledged writes | failed writes | slowest write, ms | leader unchanged | refusals |',
  '| --- | --: | --: | --: | --: | --: | --: | --- | --- |',
];

async function run({ scale, only = '', brief = false, out }: Flags): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const usesTls of [false, true]) {
    const chosen = attacks
      .filter((attack) => attack.usesTls === usesTls && attack.name.includes(only))
      .filter(({ waitsForTimeouts = false }) => !brief || !waitsForTimeouts);
    if (chosen.length === 0) continue;
    const cluster = await AttackedCluster.start(usesTls);
    try {
      for (const attack of chosen) {
        const outcome = await tryAttack(attack, cluster, scale);
        outcomes.push(outcome);
        for (const problem of outcome.problems) process.stderr.write(`${attack.name}: ${problem}\n`);
        process.stderr.write(`${rowOf(outcome)}\n`);
      }
    } finally {
      await cluster.stop();
    }
  }
  const table = `${[...heading, ...outcomes.map(rowOf)].join('\n')}\n`;
  process.stdout.write(table);
  if (out !== undefined) await writeFile(out, `${measurementNote(scale)}\n\n${table}`);
  return outcomes;
}

function rowOf(outcome: Outcome): string {
  const { attack, inputs, seconds, growthMiB, acknowledged, failed, longestMs, undisturbed } = outcome;
  const refused = Object.entries(outcome.refused).map(([reason, count]) => `${count} \`${reason}\``);
  const cells = [
    attack,
    inputs,
    seconds.toFixed(1),
    growthMiB,
    acknowledged,
    failed,
    longestMs,
    undisturbed ? 'yes' : 'no',
  ];
  return `| ${[...cells, refused.join(', ')].join(' | ')} |`;
}

function measurementNote(scale: number): string {
  const day = new Date().toISOString().slice(0, 10);
  return `Measured on ${day} by \`npm run lab -- attacks${scale === 1 ? '' : ` --scale ${scale}`}\`, with Node ${process.versions.node} on ${process.platform}.`;
}

function parseScale(text: string): number {
  const scale = Number(text);
  if (scale > 0 && scale <= 1) return scale;
  throw new InvalidArgumentError('It must be a number above 0 and at most 1.');
}
