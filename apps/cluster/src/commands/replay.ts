/** `synod recording` downloads the recordings of running nodes, and `synod replay` replays recordings. */
import type { IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { InvalidArgumentError } from '@synod/core';
import { readRecording } from '@synod/core/recording';
import { writeNewFile } from '@synod/node/internal';
import { isNoteworthy, recordingExtension } from '@synod/telemetry/internal';
import type { Command } from 'commander';
import {
  describeDivergence,
  describeRun,
  loadRecordings,
  namesIn,
  replayRecordings,
} from '../offline/recording-reader.js';
import { addEndpointFlags, downloadFrom, type EndpointFlags } from './endpoint.js';
import { failure, paint, printLine, printLines, printMessage } from './terminal.js';

interface ReplayFlags {
  readonly all?: boolean;
  readonly quiet?: boolean;
  readonly steps?: string;
}

interface RecordingFlags extends EndpointFlags {
  readonly minutes?: string;
  readonly bytes?: string;
}

/** Adds the commands. */
export function addReplayCommands(program: Command): void {
  addEndpointFlags(program.command('recording <file>'))
    .description('download the newest recordings of nodes that run with --record')
    .option('--minutes <n>', 'how far to go back (default: 10)')
    .option(
      '--bytes <n>',
      "stop adding a node's older files once its recording has this size (default: 16 MiB)",
    )
    .addHelpText(
      'after',
      `
A gateway returns the recordings of all nodes that it can reach. A node returns only its own.

Example:
  $ synod recording incident${recordingExtension}
  $ synod replay incident${recordingExtension}`,
    )
    .action(saveRecording);
  program
    .command('replay')
    .description('replay recordings, print their events, and find the first step at which anything differs')
    .argument('<path...>', 'recordings of one cluster or simulation, or directories that contain them')
    .option('--all', 'print all events, including those of every batch and heartbeat')
    .option('--quiet', 'print no events')
    .option('--steps <first..last>', "print the input of these steps and the engine's fingerprint after each")
    .addHelpText(
      'after',
      `
Example:
  $ synod demo --bare --record ./recordings
  $ synod replay ./recordings

Exit code 1: this build behaves differently from the recorded one, the replicas differ, or a file is damaged.`,
    )
    .action(replay);
}

async function saveRecording(file: string, flags: RecordingFlags): Promise<void> {
  const query = new URLSearchParams();
  for (const name of ['minutes', 'bytes'] as const)
    if (flags[name] !== undefined) query.set(name, flags[name]);
  const bytes = await buffer(downloadFrom(flags, `/v1/recording?${query}`, warnOfFailedNodes));
  const runs = readRecording([bytes], () => {});
  const nodes = new Set(runs.map(({ node }) => node));
  if (nodes.size === 0)
    throw failure('NO_RECORDING', "the recording is empty: look for recordingPaused in the nodes' logs");
  await writeNewFile(file, [bytes]);
  printLine(`${file}: ${bytes.length} bytes from ${namesIn(runs).inText([...nodes].join(', '))}`);
}

function warnOfFailedNodes({ headers, trailers }: IncomingMessage): void {
  const missing = headers['synod-missing-nodes'];
  const incomplete = trailers['synod-incomplete-nodes'];
  const advice = 'try again, or copy the files from the --record directory';
  if (missing) warn(`no recording was received from ${missing}: ${advice}`);
  if (incomplete) warn(`the download from ${incomplete} was interrupted: ${advice}`);
}

function replay(paths: readonly string[], flags: ReplayFlags): void {
  const steps = flags.steps === undefined ? undefined : parseSteps(flags.steps);
  const files = loadRecordings(paths);
  const { runs, lines, divergence, comparedIndexes, skipped, names } = replayRecordings(files.values(), {
    includes: (type) => flags.quiet !== true && (flags.all === true || isNoteworthy(type)),
    steps,
  });
  if (runs.length === 0)
    throw failure(
      'NO_RECORDING',
      `${paths.join(', ')} contains no recording: specify files that end in ${recordingExtension}, or their directory`,
    );
  for (const line of lines) printLine(names.inText(line));
  if (lines.length > 0) printLine();
  for (const run of runs) {
    const line = names.inText(describeRun(run, runs));
    printLine(run.difference === undefined ? line : paint.red(line));
  }
  if (
    steps !== undefined &&
    !runs.some(({ firstStep, lastStep }) => firstStep <= steps[1] && steps[0] <= lastStep)
  )
    warn(
      `--steps is ${flags.steps}, but none of these steps was replayed: choose steps of a run listed above`,
    );
  for (const { file, offset, length, reason } of skipped)
    printLine(
      `${[...files.keys()][file]}: skipped ${length} bytes at offset ${offset}: the block is ${reason}`,
    );
  if (divergence !== undefined)
    printLines(describeDivergence(divergence).map((line) => paint.red(names.inText(line))));
  else if (comparedIndexes > 0) printLine(`store hashes match; log indexes compared: ${comparedIndexes}`);
  else printLine('store hashes were not compared: no two runs recorded one for the same log index');
  const differing = runs.filter(({ difference }) => difference !== undefined).length;
  if (differing > 0)
    throw failure(
      'REPLAY_DIFFERS',
      `${differing} of ${runs.length} runs differ from their recording: inspect the steps with --steps`,
    );
  if (divergence !== undefined)
    throw failure('REPLICAS_DIFFER', `the replicas have different states at log index ${divergence.index}`);
  if (skipped.some(({ reason }) => reason === 'damaged'))
    throw failure(
      'RECORDING_DAMAGED',
      'a file is damaged: the steps from there to the next checkpoint were not replayed',
    );
}

function parseSteps(text: string): readonly [number, number] {
  const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(text) ?? [];
  if (Number(first) <= Number(last)) return [Number(first), Number(last)];
  throw new InvalidArgumentError(`--steps is ${JSON.stringify(text)}: it must be a range such as 100..120`);
}

function warn(message: string): void {
  printMessage(`warning: ${message}`);
}
