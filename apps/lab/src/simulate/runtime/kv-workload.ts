/**
 * Simulated clients of the real key-value store. They put, get, delete and compare-and-set, with timeouts and retries,
 * and follow the leader hints in errors. A write with an unknown outcome is never repeated. After an error with
 * `effect: 'none'`, clients sometimes do not retry; the history check then verifies that the operation had no effect.
 */
import { decodeUtf8, isSynodError, type NodeId, type ReadMode, type SynodError } from '@synod/core';
import {
  encodeTransaction,
  type KvResult,
  type KvStateMachine,
  readResponse,
  readTransaction,
} from '@synod/etcd-server/internal';
import type { RevisionCompareAndSet, RevisionKeyValueOutput, RevisionPut } from '@synod/linearizability';
import { pick } from '@synod/testing/simulation';
import { type Client, keys, StoreWorkload } from './store-workload.js';

type Change = RevisionPut | RevisionCompareAndSet | { readonly type: 'delete'; readonly key: string };

/** The clients of one run. */
export class KvWorkload extends StoreWorkload {
  protected readonly stepsMax = 1_000_000;
  /** The node to which each client sends its next request. */
  readonly #targets = new Map<number, NodeId | undefined>();
  /** Each increase of the highest acknowledged revision, with the time of the acknowledgement. Oldest first. */
  readonly #acknowledged: { readonly atMs: number; readonly revision: number }[] = [];
  #written = 0;
  #hasWrittenAfterFaults = false;
  #staleRead: string | undefined;

  async operate(client: Client): Promise<void> {
    if (client.phase === 'over' && !this.#hasWrittenAfterFaults) return await this.#writeAfterFaults(client);
    const what = client.random.float();
    if (what < 0.01) await this.#readWithThrowingQuery(client);
    else if (what < 0.35) await this.#read(client);
    else if (what < 0.45) await this.#readBounded(client);
    else await this.#change(client);
  }

  override checkHistory(): string | undefined {
    return this.#staleRead ?? super.checkHistory();
  }

  async #read(client: Client): Promise<void> {
    const { random } = client;
    const key = pick(random, keys);
    const modes: readonly ReadMode[] = ['index', 'lease', 'lease', 'quorum'];
    const options = { mode: pick(random, modes), timeoutMs: pick(random, [50, 500, 3000]) };
    const call = this.history.invoke(client.number, { type: 'get', key }, client.nowMs());
    for (let attempt = 0; attempt < 4; attempt++) {
      try {
        // Sometimes switches to another node, because an isolated or paused node may not know yet that a new
        // leader was elected.
        const target = random.chance(0.3) ? pick(random, client.nodes) : this.#targetOf(client);
        const output = await client.call(target, (node, machine) =>
          node.read(() => outputOf(machine, key), options),
        );
        this.#answer(client, call, output);
        return;
      } catch (error) {
        await this.#failed(client, error);
      }
    }
    this.history.fail(call);
  }

  /** Sends a read whose query function throws. The exception must fail only this call. */
  async #readWithThrowingQuery(client: Client): Promise<void> {
    const fault = new Error('an injected query failure');
    const query = () => {
      throw fault;
    };
    try {
      await client.call(pick(client.random, client.nodes), (node) => node.read(query, { timeoutMs: 500 }));
    } catch (error) {
      if (error !== fault && !isSynodError(error)) throw error;
    }
  }

  /**
   * Sends a read with bounded staleness. If the response reports a staleness of `t` ms, it must reflect every write
   * that was acknowledged more than `t` ms before the call.
   */
  async #readBounded(client: Client): Promise<void> {
    const { random } = client;
    const stalenessMsMax = pick(random, [0, 50, 1000, Number.POSITIVE_INFINITY]);
    try {
      const { calledMs, answer } = await client.call(pick(random, client.nodes), async (node, machine) => {
        const now = client.nowMs();
        const query = () => machine.revision;
        return {
          calledMs: now,
          answer: await node.readBounded(query, { stalenessMsMax, timeoutMs: 500 }),
        };
      });
      // The factor 1.15 is a margin, because the clocks of nodes can be up to 10 % slow.
      const least = this.#acknowledgedBefore(calledMs - answer.stalenessMs * 1.15 - 1);
      if (answer.value < least)
        this.#staleRead ??=
          `a bounded read at ${calledMs} ms reports a staleness of ${answer.stalenessMs} ms and saw revision ` +
          `${answer.value}, but revision ${least} had been acknowledged more than that long ago`;
    } catch (error) {
      await this.#failed(client, error);
    }
  }

  /**
   * Writes until one write is answered, so that a cluster that refuses all writes cannot pass. This happens only once:
   * after the last crash of a run, the nodes must converge without further writes.
   */
  async #writeAfterFaults(client: Client): Promise<void> {
    let isAnswered = false;
    while (!isAnswered) isAnswered = await this.#change(client);
    this.#hasWrittenAfterFaults = true;
  }

  /** Sends a random write, and returns whether it was answered. */
  async #change(client: Client): Promise<boolean> {
    const { random } = client;
    const change = await this.#drawChange(client);
    const command = encoded(change);
    const call = this.history.invoke(client.number, change, client.nowMs());
    const deadlineMs = client.nowMs() + pick(random, [100, 2000, 10_000]);
    const hasShortTimeout = random.chance(0.3);
    while (client.nowMs() < deadlineMs) {
      try {
        const timeoutMs = pick(random, [30, 300, 3000]);
        const { result } = await client.call(this.#targetOf(client), (node) =>
          node.propose(command, { timeoutMs }),
        );
        this.#answer(client, call, changeOutput(change, result));
        return true;
      } catch (error) {
        const { effect, code } = await this.#failed(client, error);
        // Do not retry after an unknown outcome, because both attempts could be applied.
        if (effect === 'unknown') {
          this.history.info(call);
          return false;
        }
        if (hasShortTimeout || code === 'TOO_LARGE') break;
      }
    }
    this.history.fail(call);
    return false;
  }

  async #drawChange(client: Client): Promise<Change> {
    const { random } = client;
    const key = pick(random, keys);
    // Some values are long enough to exceed the payload size of a transport with small limits.
    const length = random.chance(0.07) ? pick(random, [600, 600, 1500, 3000]) : 1;
    const value = `${++this.#written}`.padEnd(length, '.');
    const type = random.float();
    if (type < 0.6) return { type: 'put', key, value };
    if (type < 0.75) return { type: 'delete', key };
    // This read may be stale. That is harmless, because the condition is checked when the command is applied.
    const expectedModRevision = await client
      .call(this.#targetOf(client), async (_, machine) => machine.get(key)?.modRevision ?? 0)
      .catch(() => 0);
    return { type: 'compareAndSet', key, expectedModRevision, value };
  }

  #answer(client: Client, call: number, output: RevisionKeyValueOutput): void {
    this.answers++;
    const atMs = client.nowMs();
    this.history.ok(call, output, atMs);
    const { revision = 0 } = output;
    if (revision > (this.#acknowledged.at(-1)?.revision ?? 0)) this.#acknowledged.push({ atMs, revision });
  }

  #acknowledgedBefore(atMs: number): number {
    let position = this.#acknowledged.length - 1;
    while (position >= 0 && (this.#acknowledged[position]?.atMs ?? 0) >= atMs) position--;
    return this.#acknowledged[position]?.revision ?? 0;
  }

  #targetOf(client: Client): NodeId {
    const target = this.#targets.get(client.number) ?? pick(client.random, client.nodes);
    this.#targets.set(client.number, target);
    return target;
  }

  /** Selects another node after an error and waits briefly. Returns the error. */
  async #failed(client: Client, error: unknown): Promise<SynodError> {
    if (!isSynodError(error)) throw error;
    const leader: unknown = 'leader' in error ? error.leader : undefined;
    this.#targets.set(client.number, typeof leader === 'string' ? leader : undefined);
    await client.pause(client.random.integer(1, 100));
    return error;
  }
}

function outputOf(machine: KvStateMachine, key: string): RevisionKeyValueOutput {
  const found = machine.get(key);
  return {
    revision: machine.revision,
    value: found === undefined ? null : decodeUtf8(found.value),
    modRevision: found?.modRevision ?? 0,
  };
}

function encoded(change: Change): Uint8Array {
  const { key } = change;
  if (change.type === 'put')
    return encodeTransaction({ success: [{ type: 'put', key, value: change.value }] });
  if (change.type === 'delete') return encodeTransaction({ success: [{ type: 'deleteRange', key }] });
  const { expectedModRevision, value } = change;
  return encodeTransaction({
    compares: [{ key, target: 'modRevision', result: 'equal', value: expectedModRevision }],
    success: [{ type: 'put', key, value }],
    failure: [{ type: 'range', key }],
  });
}

function changeOutput(change: Change, result: KvResult): RevisionKeyValueOutput {
  if (change.type === 'put') return { revision: readResponse(result, 'put').revision };
  if (change.type === 'delete') {
    const { revision, deleted } = readResponse(result, 'deleteRange');
    return { revision, done: deleted > 0 };
  }
  const { revision, succeeded } = readTransaction(result);
  return { revision, done: succeeded };
}
