/** The responses of `Maintenance.Snapshot`. */
import type { KvStateMachine } from '@synod/kv';
import type { EtcdServices } from '../wire/messages.js';
import { type Call, RpcError, status } from '../wire/rpc.js';
import { createEtcdSnapshot } from './etcd-snapshot.js';

const blobBytes = 32 * 1024;
/**
 * Maximum number of concurrent snapshots. Each one takes CPU time, and holds its key versions in memory even if a
 * compaction discards them meanwhile.
 */
const snapshotsMax = 4;
const stallMs = 60_000;

/** Returns the handler. `authorize` rejects if the caller may not read all data. */
export function snapshotHandler(
  machine: KvStateMachine,
  authorize: (call: Call) => unknown,
): EtcdServices['Maintenance']['Snapshot'] {
  const running = new Set<Call>();
  return (sink, call) => {
    let resume = (): void => {};
    const drained = async (): Promise<void> => {
      call.signal.throwIfAborted();
      const stalled = () =>
        sink.end(new RpcError(status.deadlineExceeded, `the client has read nothing for ${stallMs} ms`));
      const timer = setTimeout(stalled, stallMs);
      await new Promise<void>((resolve) => {
        resume = resolve;
      });
      clearTimeout(timer);
    };
    return {
      async onMessage() {
        await authorize(call);
        call.signal.throwIfAborted();
        if (running.size >= snapshotsMax)
          throw new RpcError(status.resourceExhausted, 'etcdserver: too many requests');
        running.add(call);
        const { bytes, chunks } = await createEtcdSnapshot(machine, call.signal);
        let remainingBytes = bytes;
        for await (const chunk of chunks) {
          for (let offset = 0; offset < chunk.length; offset += blobBytes) {
            const blob = chunk.subarray(offset, offset + blobBytes);
            remainingBytes = Math.max(0, remainingBytes - blob.length);
            if (!sink.write({ blob, remainingBytes })) await drained();
          }
        }
        sink.end();
      },
      onDrain: () => resume(),
      onClose() {
        running.delete(call);
        resume();
      },
    };
  };
}
