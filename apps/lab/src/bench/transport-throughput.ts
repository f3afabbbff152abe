/**
 * Compares transports. The client and the server are separate processes, and the transports take turns over several
 * rounds.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { median } from '../measuring.js';
import type { BeatFigures } from './transport-beats.js';
import type { EchoFigures, FloodFigures } from './transport-load.js';

/** Results of one transport in one round. */
interface SmallFigures {
  /** Bursts of 512 messages per turn of the event loop. */
  readonly flood: FloodFigures;
  /** One message per turn. */
  readonly single: FloodFigures;
  readonly alone: EchoFigures;
  readonly loaded: EchoFigures;
}

/** Results of a transport: medians of the rounds. */
export interface TransportFigures {
  readonly name: string;
  readonly messagesPerSecond: number;
  /** Throughput relative to raw `ws` in the same round; median of the rounds. */
  readonly ofWebSocket: number;
  readonly processorUsPerMessage: number;
  readonly singleMessagesPerSecond: number;
  readonly singleProcessorUsPerMessage: number;
  readonly aloneMedianMs: number;
  readonly aloneP99Ms: number;
  readonly loadedPerSecond: number;
  readonly loadedP99Ms: number;
}

/** Results for messages of 64 KiB. */
export interface LargeFigures {
  readonly name: string;
  readonly mebibytesPerSecond: number;
  /** Throughput relative to raw `ws` in the same round; median of the rounds. */
  readonly ofWebSocket: number;
  readonly processorUsPerMessage: number;
}

/** Results of our transport relative to another one in the same round; medians of the rounds. */
export interface Ratios {
  /** Messages per second: more is better. */
  readonly messages: number;
  /** Processor time per message: less is better. */
  readonly processor: number;
}

/** All results. */
export interface TransportResults {
  readonly small: readonly TransportFigures[];
  /** Our one-way throughput relative to raw `ws` with the same frames. */
  readonly ofSameFrames: Ratios;
  /** Our one-way throughput relative to raw `ws` with batching but without checksums. */
  readonly ofUnchecked: Ratios;
  readonly large: readonly LargeFigures[];
  readonly beats: BeatFigures;
}

const smallNames = ['synod', 'synod-unmasked', 'ws', 'ws-lengths', 'ws-sealed', 'socket.io', 'grpc'];
const largeNames = ['synod', 'synod-unmasked', 'ws', 'ws-sealed'];
const rounds = 5;

/**
 * Measures all transports.
 *
 * @param durationMs - Total duration of the measurement of each transport.
 */
export async function measureTransports(durationMs: number): Promise<TransportResults> {
  const roundMs = durationMs / rounds;
  const small = new Map<string, SmallFigures[]>(smallNames.map((name) => [name, []]));
  const large = new Map<string, FloodFigures[]>(largeNames.map((name) => [name, []]));
  const beats: BeatFigures[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const name of smallNames)
      small.get(name)?.push(await runPair<SmallFigures>('listen', 'load', name, roundMs));
    for (const name of largeNames)
      large.get(name)?.push(await runPair<FloodFigures>('listen', 'large', name, roundMs));
    if (round < 3) beats.push(await runPair<BeatFigures>('beats-listen', 'beats', 'synod', roundMs));
  }
  const flooded = (name: string): number[] =>
    (small.get(name) ?? []).map(({ flood }) => flood.messagesPerSecond);
  const worked = (name: string): number[] =>
    (small.get(name) ?? []).map(({ flood }) => flood.processorUsPerMessage);
  const ratiosTo = (name: string): Ratios => ({
    messages: ratio(flooded('synod'), flooded(name)),
    processor: ratio(worked('synod'), worked(name)),
  });
  const ratesOf = (name: string): number[] =>
    (large.get(name) ?? []).map(({ messagesPerSecond }) => messagesPerSecond);
  return {
    small: smallNames.map((name) => figuresOf(name, small.get(name) ?? [], flooded('ws'))),
    ofSameFrames: ratiosTo('ws-sealed'),
    ofUnchecked: ratiosTo('ws-lengths'),
    large: largeNames.map((name) => ({
      name,
      mebibytesPerSecond: median(ratesOf(name)) / 16,
      ofWebSocket: ratio(ratesOf(name), ratesOf('ws')),
      processorUsPerMessage: median((large.get(name) ?? []).map((each) => each.processorUsPerMessage)),
    })),
    beats: {
      idleMedianMs: median(beats.map((each) => each.idleMedianMs)),
      idleP99Ms: median(beats.map((each) => each.idleP99Ms)),
      busyMedianMs: median(beats.map((each) => each.busyMedianMs)),
      busyP99Ms: median(beats.map((each) => each.busyP99Ms)),
      streamMedianMs: median(beats.map((each) => each.streamMedianMs)),
      streamP99Ms: median(beats.map((each) => each.streamP99Ms)),
      mebibytesPerSecond: median(beats.map((each) => each.mebibytesPerSecond)),
    },
  };
}

function figuresOf(
  name: string,
  figures: readonly SmallFigures[],
  beside: readonly number[],
): TransportFigures {
  const of = (value: (each: SmallFigures) => number): number => median(figures.map(value));
  return {
    name,
    messagesPerSecond: of(({ flood }) => flood.messagesPerSecond),
    ofWebSocket: ratio(
      figures.map(({ flood }) => flood.messagesPerSecond),
      beside,
    ),
    processorUsPerMessage: of(({ flood }) => flood.processorUsPerMessage),
    singleMessagesPerSecond: of(({ single }) => single.messagesPerSecond),
    singleProcessorUsPerMessage: of(({ single }) => single.processorUsPerMessage),
    aloneMedianMs: of(({ alone }) => alone.medianMs),
    aloneP99Ms: of(({ alone }) => alone.p99Ms),
    loadedPerSecond: of(({ loaded }) => loaded.roundTripsPerSecond),
    loadedP99Ms: of(({ loaded }) => loaded.p99Ms),
  };
}

function ratio(values: readonly number[], beside: readonly number[]): number {
  return median(values.map((value, round) => value / (beside[round] ?? Number.NaN)));
}

/** Runs the two processes of one measurement and returns the output of the connecting one. */
async function runPair<Figures>(
  listening: string,
  dialing: string,
  name: string,
  durationMs: number,
): Promise<Figures> {
  const listener = start([listening, name]);
  try {
    const port = await firstLine(listener);
    return JSON.parse(await firstLine(start([dialing, name, port, String(durationMs)])));
  } finally {
    listener.kill('SIGKILL');
  }
}

function start(args: readonly string[]): ChildProcess {
  const program = fileURLToPath(new URL('./transport-process.js', import.meta.url));
  return spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
}

function firstLine(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let output = '';
    child.stdout?.on('data', (chunk: Buffer) => {
      output += chunk.toString();
      if (output.includes('\n')) resolve(output.slice(0, output.indexOf('\n')));
    });
    child.on('error', reject);
    child.on('close', (code) => reject(new Error(`a benchmark process exited with code ${code}`)));
  });
}
