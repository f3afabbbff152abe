/** The part `transport` of the benchmarks: measures and prints tables. */
import { alignedTable, type Row } from '../output/table.js';
import {
  type LargeFigures,
  measureTransports,
  type Ratios,
  type TransportFigures,
  type TransportResults,
} from './transport-throughput.js';

/**
 * Measures transports and prints tables.
 *
 * @param durationMs - Duration of the measurement of each transport.
 * @param print - Prints a text.
 */
export async function transportPart(
  durationMs: number,
  print: (text: string) => void,
): Promise<TransportResults> {
  print('## Transports over loopback: client and server of each in separate processes\n');
  const results = await measureTransports(durationMs);
  print(
    '100-byte messages in one direction. Each turn of the event loop sends either 512 messages or one:\n',
  );
  print(`${alignedTable(results.small.map(floodRow))}\n`);
  print(`${relativeTo('with the same frames and checksums', results.ofSameFrames)}`);
  print(`${relativeTo('with batching but without checksums', results.ofUnchecked)}\n`);
  print('Round trips of 100-byte messages, with one and with 256 in flight:\n');
  print(`${alignedTable(results.small.map(echoRow))}\n`);
  print('64 KiB messages in one direction:\n');
  print(`${alignedTable(results.large.map(largeRow))}\n`);
  const { beats } = results;
  print('Round trips of a small protocol message every 2 ms, also during a stream of 256 MiB:\n');
  const rows: Row[] = [
    { load: 'none', 'median ms': beats.idleMedianMs, 'p99 ms': beats.idleP99Ms },
    { load: 'computation in both processes', 'median ms': beats.busyMedianMs, 'p99 ms': beats.busyP99Ms },
    { load: 'a stream', 'median ms': beats.streamMedianMs, 'p99 ms': beats.streamP99Ms },
  ];
  print(`${alignedTable(rows)}\n`);
  print(`Throughput of the stream: ${beats.mebibytesPerSecond.toFixed(0)} MiB/s.\n`);
  return results;
}

const words: Readonly<Record<string, string>> = {
  synod: '@synod/transport-ws',
  'synod-unmasked': '@synod/transport-ws, unmasked',
  ws: 'ws',
  'ws-lengths': 'ws with batching',
  'ws-sealed': 'ws with the same frames',
  grpc: '@grpc/grpc-js',
};

function floodRow(each: TransportFigures): Row {
  return {
    transport: words[each.name] ?? each.name,
    'messages/s': each.messagesPerSecond,
    '/ ws': `${each.ofWebSocket.toFixed(2)}x`,
    'CPU us/message': each.processorUsPerMessage,
    'one per turn, messages/s': each.singleMessagesPerSecond,
    'one per turn, CPU us': each.singleProcessorUsPerMessage,
  };
}

function echoRow(each: TransportFigures): Row {
  return {
    transport: words[each.name] ?? each.name,
    'one: median ms': each.aloneMedianMs,
    'one: p99 ms': each.aloneP99Ms,
    '256: round trips/s': each.loadedPerSecond,
    '256: p99 ms': each.loadedP99Ms,
  };
}

function largeRow(each: LargeFigures): Row {
  return {
    transport: words[each.name] ?? each.name,
    'MiB/s': each.mebibytesPerSecond,
    '/ ws': `${each.ofWebSocket.toFixed(2)}x`,
    'CPU us/message': each.processorUsPerMessage,
  };
}

function relativeTo(variant: string, { messages, processor }: Ratios): string {
  return `Relative to raw ws ${variant}: ${messages.toFixed(2)}x the messages/s, ${processor.toFixed(2)}x the processor time per message.`;
}
