/**
 * Measures the latency of a small urgent message in three cases: on an idle connection, while both processes compute in
 * slices of 0.2 ms, and while a stream transfers 256 MiB over the same connection. The second case shows the cost of
 * waiting for a processor; the difference between the third and the second is caused by the stream.
 */
import { quantile } from '../measuring.js';
import { startNode } from './wire-synod.js';

/** Results of {@link measureBeats}. */
export interface BeatFigures {
  readonly idleMedianMs: number;
  readonly idleP99Ms: number;
  readonly busyMedianMs: number;
  readonly busyP99Ms: number;
  readonly streamMedianMs: number;
  readonly streamP99Ms: number;
  readonly mebibytesPerSecond: number;
}

const streamBytes = 256 * 1024 * 1024;
const beatEveryMs = 2;
const phaseMs = 2000;

async function compute(durationMs: number): Promise<void> {
  const until = performance.now() + durationMs;
  while (performance.now() < until) {
    const sliceEnd = performance.now() + 0.2;
    while (performance.now() < sliceEnd);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Runs the listening process, which echoes small messages and reads streams. Returns its port. */
export async function listenForBeats(): Promise<number> {
  const transport = await startNode(
    'b',
    'a',
    'ws://127.0.0.1:1',
    (beat, wire) => {
      if (beat.length === 1) void compute(phaseMs);
      else wire.send(beat.slice());
    },
    () => {},
  );
  transport.handleStream('sink', async (stream) => {
    for await (const _chunk of stream);
  });
  return transport.address?.port ?? 0;
}

/** Runs the connecting process, which measures the latencies. */
export async function measureBeats(port: number): Promise<BeatFigures> {
  let onBeat: (beat: Uint8Array) => void = () => {};
  let onUp = (): void => {};
  const up = new Promise<void>((resolve) => {
    onUp = resolve;
  });
  const transport = await startNode('a', 'b', `ws://127.0.0.1:${port}`, (beat) => onBeat(beat), onUp);
  await up;
  const beatWhile = async (until: Promise<unknown>): Promise<number[]> => {
    const latencies: number[] = [];
    let over = false;
    void until.then(() => {
      over = true;
    });
    while (!over) {
      const beat = new Uint8Array(8);
      new DataView(beat.buffer).setFloat64(0, performance.now());
      const answered = new Promise<void>((resolve) => {
        onBeat = (answer) => {
          latencies.push(performance.now() - new DataView(answer.buffer, answer.byteOffset).getFloat64(0));
          resolve();
        };
      });
      transport.send('b', 0, beat);
      await answered;
      await new Promise((resolve) => setTimeout(resolve, beatEveryMs));
    }
    return latencies;
  };
  await beatWhile(new Promise((resolve) => setTimeout(resolve, 500)));
  const idle = await beatWhile(new Promise((resolve) => setTimeout(resolve, phaseMs)));
  transport.send('b', 0, Uint8Array.of(0));
  const computing = await beatWhile(compute(phaseMs));
  const began = performance.now();
  const busy = await beatWhile(sendStream());
  const mebibytesPerSecond = (streamBytes * 1000) / (1024 * 1024) / (performance.now() - began);
  return {
    idleMedianMs: quantile(idle, 0.5),
    idleP99Ms: quantile(idle, 0.99),
    busyMedianMs: quantile(computing, 0.5),
    busyP99Ms: quantile(computing, 0.99),
    streamMedianMs: quantile(busy, 0.5),
    streamP99Ms: quantile(busy, 0.99),
    mebibytesPerSecond,
  };

  async function sendStream(): Promise<void> {
    const part = new Uint8Array(1024 * 1024).fill(7);
    const stream = await transport.openStream('b', 'sink');
    for (let sent = 0; sent < streamBytes; sent += part.length) await stream.write(part);
    await stream.finish();
    await stream.closed;
  }
}
