/**
 * Measures one-way messaging between two processes. The baseline ("peer" in the table) is `ws` at its defaults, which
 * has no checksums, send limits or heartbeats. `ws` with hand-written batching shows how cheap small messages can be.
 * socket.io is included as the best-known package with features comparable to `@synod/transport-ws`.
 */
import { fileURLToPath } from 'node:url';
import { killSubprocesses, Subprocess } from '@synod/testing/internal/processes';
import { type Row, times } from '../measuring.js';
import { type BenchOptions, selectedRows, takeTurns } from './harness.js';
import type { Flood, FloodFigures, WireName } from './transport-process.js';

const rounds = 5;
const wires: readonly WireName[] = ['ws', 'ws with batching', '@synod/transport-ws', 'socket.io'];
const loads = {
  '100 B, 512 in each turn of the event loop': { messageBytes: 100, burst: 512 },
  '100 B, one in each turn': { messageBytes: 100, burst: 1 },
  '64 KiB, 16 in each turn': { messageBytes: 64 * 1024, burst: 16 },
};

/** Measures the transports with small and large messages. */
export async function measureTransport(options: BenchOptions): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [messages, load] of selectedRows(loads, options)) {
    const results = await takeTurns(wires, rounds, async (wire) => {
      const port = await answerOf<number>(wire);
      const flood = { port, durationMs: options.durationMs / rounds, ...load };
      return await answerOf<FloodFigures>(wire, flood).finally(killSubprocesses);
    });
    for (const { candidate, median, ofFirst } of results)
      rows.push({
        messages,
        transport: candidate,
        'messages/s': median((round) => round.messagesPerSecond),
        '/ peer': times(ofFirst((round) => round.messagesPerSecond)),
        'CPU µs/message': median((round) => round.processorUsPerMessage),
        'CPU / peer': times(ofFirst((round) => round.processorUsPerMessage)),
      });
  }
  return rows;
}

/**
 * Starts a sender process and returns its results. Without `flood`, starts a receiver process and returns its port. In
 * both cases, the process keeps running.
 */
async function answerOf<Answer>(wire: WireName, flood?: Flood): Promise<Answer> {
  const program = fileURLToPath(new URL('./transport-process.js', import.meta.url));
  const child = new Subprocess([process.execPath, program, JSON.stringify({ wire, flood })]);
  const [, answer = ''] = await child.printed(/^answer (.*)\n/m);
  return JSON.parse(answer);
}
