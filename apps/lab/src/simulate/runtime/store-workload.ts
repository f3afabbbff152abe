/** Base class of the key-value workloads. Creates the store, and checks the clients' history for linearizability. */
import { type KvResult, KvStateMachine } from '@synod/etcd-server/internal';
import { checkHistory, History, revisionKeyValue } from '@synod/linearizability';
import { historyTooLong, type RuntimeClient } from '@synod/simulator';

/** A client of the store. */
export type Client = RuntimeClient<KvStateMachine, KvResult>;

/** The keys that the clients use. */
export const keys = ['a', 'b', 'c'];
/**
 * Maximum bytes of old key versions that the store keeps. The low limit makes the store compact often. It also keeps
 * snapshots small enough to arrive within the recovery time limit, even with the smallest chunks and slowest network.
 */
const historyLimit = 1000;
const model = revisionKeyValue();

/** Implements the simulator's `RuntimeWorkload`, except for the client operations, which subclasses add. */
export abstract class StoreWorkload {
  /** Step limit of the linearizability check. A time limit would make the verdict depend on the computer's speed. */
  protected abstract readonly stepsMax: number;
  protected readonly history = History.for(model);
  protected answers = 0;
  readonly answered = () => this.answers;
  readonly hash = (machine: KvStateMachine) => String(machine.hash());
  readonly #createStore: () => KvStateMachine;

  constructor(createStore = () => new KvStateMachine()) {
    this.#createStore = createStore;
  }

  createMachine(): KvStateMachine {
    const store = this.#createStore();
    const { revision, compactRevision } = store;
    store.load({ revision, compactRevision, versions: [], historyLimit });
    return store;
  }

  /**
   * Checks linearizability. Each change to a key raises the revision, so the check can also detect a write that was
   * applied twice, or was applied although it was reported as failed.
   */
  checkHistory(): string | undefined {
    const { verdict, failure } = checkHistory(model, this.history.operations(), { stepsMax: this.stepsMax });
    if (verdict === 'unknown') return historyTooLong;
    return failure && `the history is ${verdict}: no order explains ${JSON.stringify(failure.operation)}`;
  }
}
