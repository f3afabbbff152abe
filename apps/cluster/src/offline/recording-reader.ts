/** Replays recordings and describes their events. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import * as readline from 'node:readline';
import {
  DecodeError,
  type EngineEvent,
  type EngineKind,
  type EngineMessage,
  isSynodError,
  type NodeId,
} from '@synod/core';
import { RecordingReplay, type ReplayedEngine } from '@synod/core/recording';
import { type EngineChoice, withEngine } from '../node/engine-choice.js';
import { fieldOf, parseJson } from '../rest/rest-errors.js';

/** An event that an engine produced in a replay. */
export interface ReplayedEvent {
  /** Time in microseconds by the recorder's clock. */
  readonly atUs: number;
  /** The node. */
  readonly node: NodeId;
  /** Number of the node's start. */
  readonly run: number;
  /** The event. */
  readonly event: EngineEvent;
}

/** Result of a replay. */
export interface ReplayReport {
  /** All recorded runs, one for each start of a node. */
  readonly runs: readonly ReplayedEngine[];
  /** The selected events in order of time. */
  readonly events: readonly ReplayedEvent[];
  /** Files whose last line is incomplete because the process was killed while writing. */
  readonly truncated: readonly string[];
}

/**
 * Replays recordings.
 *
 * @param paths - Files, or directories with files that end in `.jsonl`.
 * @param isSelected - Selects the events to return.
 * @throws DecodeError naming the file and the invalid line.
 * @throws Error of the file system.
 */
export async function replayRecordings(
  paths: readonly string[],
  isSelected: (event: EngineEvent) => boolean,
): Promise<ReplayReport> {
  const files = paths.flatMap(filesAt);
  const kind = await kindRecordedIn(files);
  return await withEngine(kind, (engine) => replayFiles(files, kind, engine, isSelected));
}

/** Each engine has its own message codec, so all files of one replay must be from the same kind of engine. */
async function kindRecordedIn(files: readonly string[]): Promise<EngineKind> {
  for (const file of files) {
    const input = fs.createReadStream(file, 'utf8');
    for await (const line of readline.createInterface({ input })) {
      input.destroy();
      if (fieldOf(fieldOf(parseJson(line), 'start'), 'engine') === 'paxos') return 'paxos';
      break;
    }
  }
  return 'raft';
}

async function replayFiles<Message extends EngineMessage>(
  files: readonly string[],
  recorded: EngineKind,
  engine: EngineChoice<Message>,
  isSelected: (event: EngineEvent) => boolean,
): Promise<ReplayReport> {
  const events: ReplayedEvent[] = [];
  const truncated: string[] = [];
  const replay = new RecordingReplay({
    codec: engine.codec,
    createEngine: (start, options, kind) => {
      if (kind !== recorded)
        throw new DecodeError(`these are recordings of ${recorded} and of ${kind}: replay them separately`);
      return engine.create({ ...options, ...start });
    },
    onEffects: ({ atUs, node, run }, effects) => {
      for (const event of effects.events) if (isSelected(event)) events.push({ atUs, node, run, event });
    },
  });
  for (const file of files) {
    let number = 0;
    const tail = await eachLine(file, (line) => {
      number++;
      try {
        replay.line(line);
      } catch (error) {
        if (!isSynodError(error)) throw error;
        throw new DecodeError(`${file}, line ${number}: ${error.message}`);
      }
    });
    if (tail !== '') truncated.push(file);
  }
  events.sort((left, right) => left.atUs - right.atUs);
  return { runs: replay.runs(), events, truncated };
}

function filesAt(place: string): readonly string[] {
  if (!fs.statSync(place).isDirectory()) return [place];
  const names = fs.readdirSync(place).filter((name) => name.endsWith('.jsonl'));
  return names.sort().map((name) => path.join(place, name));
}

/** Returns the text after the last line break. */
async function eachLine(file: string, onLine: (line: string) => void): Promise<string> {
  let tail = '';
  for await (const chunk of fs.createReadStream(file, 'utf8')) {
    const lines = (tail + String(chunk)).split('\n');
    tail = lines.pop() ?? '';
    for (const line of lines) onLine(line);
  }
  return tail;
}

/**
 * Describes the result of one run.
 *
 * @param run - The run.
 */
export function describeRun(run: ReplayedEngine): string {
  const { node, entries, steps, checks, uncheckedSteps, end, fingerprint, difference } = run;
  const ended =
    end === undefined
      ? `the process was killed, and the last ${uncheckedSteps} steps have no fingerprint to compare with`
      : `${end.type}: ${end.reason}`;
  const verdict = difference ?? `${checks} of ${checks} fingerprints match`;
  const final = fingerprint === undefined ? '' : `, final fingerprint ${fingerprint}`;
  return `${node} run ${run.run}: ${entries} entries recovered, ${steps} steps, ${verdict}${final}; ${ended}`;
}

/**
 * Describes an event.
 *
 * @param replayed - The event.
 * @param beginUs - Time that is shown as 0.
 */
export function describeEvent({ atUs, node, run, event }: ReplayedEvent, beginUs: number): string {
  const { type, ...details } = event;
  const seconds = ((atUs - beginUs) / 1_000_000).toFixed(3).padStart(10);
  const fields = Object.entries(details).map(([name, value]) => `${name} ${JSON.stringify(value)}`);
  return `${seconds} s  ${`${node}.${run}`.padEnd(6)} ${[type, ...fields].join(' ')}`;
}
