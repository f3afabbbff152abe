/** The committed data of a machine. It changes only by the entries of the log, and no code of the application runs here. */
import type { LogIndex, StateMachine, StateMachineRestore } from '@synod/core';
import { applyChanges } from '../state/changes.js';
import { digestOf } from '../state/digest.js';
import { StateReader } from '../state/snapshot-format.js';
import { StateTree } from '../state/state-tree.js';
import { decodeBody, decodeEntry, otherFormat } from './log-format.js';
import type { MigrationAttempt } from './requests.js';
import type { Notice, SessionData } from './sessions.js';
import type { TimerData } from './timers.js';

/** The replicated data. */
export interface Root extends SessionData, TimerData, Record<string, unknown> {
  state: Record<string, unknown>;
  /** Version of the machine that the state belongs to; 0 until the first entry has written the initial state. */
  version: number;
  /** Number of handlers that have run. */
  index: number;
  /** The token that a leader got last. */
  leaderToken?: number;
  /** Identifies the last restore or recovery. */
  epoch?: number;
  nowMs: number;
  uptimeMs: number;
  migration?: MigrationAttempt | undefined;
  /** Id of the last entry that took effect. */
  readonly head: number;
  /** The parts of an incomplete body. They are kept here, because a snapshot can fall between them. */
  readonly parts: Uint8Array[];
}

/** Receives what happens to the data. Its methods must not throw. */
export interface MachineListener {
  /** An entry has a notice for the callers on some node. */
  noticed?(notice: Notice): void;
  /** Changes were applied, or a snapshot was restored, which may contain the outcomes of pending calls. */
  changed?(isRestored: boolean): void;
}

/** The state machine that runs on each node. */
export class ReplicatedMachine implements StateMachine<boolean> {
  readonly readsCommandsInPlace = true;
  readonly hasLazySnapshots = true;
  readonly machineKind = 'synod';
  readonly tree = new StateTree();
  /** A snapshot replaces this object. */
  root: Root = {
    state: {},
    version: 0,
    index: 0,
    nowMs: 0,
    uptimeMs: 0,
    timers: new Map(),
    nodes: new Map(),
    keys: new Map(),
    head: 0,
    parts: [],
  };
  /** Log index of the entry that is being applied, or was applied last. */
  index: LogIndex = 0;
  /** The leader's working view. It applies its own changes and returns their notices. Any other changes end it. */
  view: { commit(id: number): readonly Notice[] | undefined } | undefined;
  readonly #listener: MachineListener;

  constructor(listener: MachineListener = {}) {
    this.#listener = listener;
    // From now on each change updates the digest, so no comparison has to hash a large state.
    digestOf(this.root);
  }

  /** Applies an entry. Returns `false` if it is void, because it was computed from another state. */
  apply(index: LogIndex, bytes: Uint8Array): boolean {
    const { root, tree } = this;
    const { previous, id, isFirst, isLast, part } = decodeEntry(bytes);
    this.index = index;
    if (previous !== root.head) return false;
    tree.set(root, 'head', id);
    if (isFirst) tree.splice(root.parts, 0, root.parts.length, []);
    if (!isLast) {
      tree.splice(root.parts, root.parts.length, 0, [new Uint8Array(part)]);
      return true;
    }
    const notices =
      this.view?.commit(id) ?? this.#applyBody(isFirst ? part : Buffer.concat([...root.parts, part]));
    tree.splice(root.parts, 0, root.parts.length, []);
    for (const notice of notices) this.#listener.noticed?.(notice);
    this.#listener.changed?.(false);
    return true;
  }

  digest(): number {
    return digestOf(this.root);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.tree.snapshot(this.root);
  }

  restore(): StateMachineRestore {
    return new StateReader((root) => {
      if (!('head' in root)) throw otherFormat('the snapshot');
      this.root = root as Root;
      this.view = undefined;
      this.#listener.changed?.(true);
    });
  }

  /** Continues `context.index` and the tokens of leader tasks from `first`, and invalidates the positions of events. */
  beginEpoch(first: number): void {
    const { root, tree } = this;
    tree.set(root, 'index', Math.max(root.index + 1, first));
    tree.set(root, 'epoch', root.index);
    // No task of the old epoch is current any more.
    tree.delete(root, 'leaderToken');
  }

  #applyBody(body: Uint8Array): readonly Notice[] {
    const [tokens, notices] = decodeBody(body);
    this.view = undefined;
    applyChanges(this.tree, this.root, tokens);
    return notices;
  }
}
