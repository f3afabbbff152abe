/** Applies the commands of the log to the state of a machine, and reports the outcome of each call. */
import {
  DecodeError,
  type LogIndex,
  type NodeId,
  type StateMachine,
  type StateMachineRestore,
  SynodError,
} from '@synod/core';
import { OverloadedError } from '@synod/replica';
import { type Command, decodeEntry, type LogRequest } from './log-format.js';
import type { Machine } from './machine.js';
import { MachineState, type Outcome } from './machine-state.js';
import { type Answer, KeptResults, Sessions } from './sessions.js';

/** Receives events about the calls made on any node. Its methods must not throw. */
export interface MachineListener {
  /** A node opened a session. */
  opened(node: NodeId, token: string, session: number): void;
  /**
   * A call was executed or refused. The outcome is `undefined` if the call was refused because its session had been
   * replaced.
   */
  answered(session: number, call: number, outcome: Outcome | undefined): void;
  /** The state was replaced by a snapshot, which may contain the outcomes of pending calls. */
  restored(): void;
  /** The handler of a timer threw. */
  timerFailed(error: SynodError): void;
  /** A command was applied. */
  changed(): void;
}

/** The state machine that runs on each node. */
export class ReplicatedMachine implements StateMachine<Outcome | undefined> {
  readonly readsCommandsInPlace = true;
  readonly hasLazySnapshots = true;
  /** The state. */
  readonly state: MachineState;
  readonly #listener: MachineListener;
  #sessions: Sessions;
  #kept: KeptResults;

  constructor(machine: Machine<unknown, unknown>, listener: MachineListener) {
    this.state = new MachineState(machine, (error) => listener.timerFailed(error));
    this.#listener = listener;
    this.#sessions = new Sessions(this.state.tree, this.state.runtime);
    this.#kept = new KeptResults(this.state.tree, this.state.runtime);
  }

  /** Applies an entry. If the entry is a command without a session, returns its outcome. */
  apply(index: LogIndex, entry: Uint8Array): Outcome | undefined {
    try {
      const { stamp, request } = decodeEntry(entry);
      // Upgrade before any timer fires, so that the migration gets the same state on which the leader tested it.
      if (request.type === 'upgrade' && request.index === this.state.index)
        this.state.upgrade(request.version);
      const { uptimeMs } = this.state;
      this.state.advance(stamp);
      this.#kept.expire(uptimeMs, this.state.uptimeMs);
      if (request.type === 'direct') return this.#execute(request.command, stamp.isChecked);
      this.#handle(index, request, stamp.isChecked);
    } catch (error) {
      // Skip an entry that cannot be decoded. This is deterministic, because decoding fails on every node.
      if (!(error instanceof DecodeError)) throw error;
    } finally {
      this.#listener.changed();
    }
    return undefined;
  }

  digest(): number {
    return this.state.tree.digest;
  }

  snapshot(): Iterable<Uint8Array> {
    return this.state.snapshot();
  }

  restore(): StateMachineRestore {
    return this.state.restore(() => {
      this.#sessions = new Sessions(this.state.tree, this.state.runtime);
      this.#kept = new KeptResults(this.state.tree, this.state.runtime);
      this.#listener.restored();
      this.#listener.changed();
    });
  }

  /** Returns the answers of a session; `undefined` if a newer session has replaced that session. */
  answersOf(session: number): ReadonlyMap<unknown, Answer> | undefined {
    return this.#sessions.answersOf(session);
  }

  /** Returns the newest version that all of these nodes have; 0 if any of them has not opened a session yet. */
  versionOf(nodes: readonly NodeId[]): number {
    return this.#sessions.versionOf(nodes);
  }

  #handle(index: LogIndex, request: LogRequest, isChecked: boolean): void {
    if (request.type === 'open') {
      this.#listener.opened(request.node, request.token, this.#sessions.open(request, index));
      return;
    }
    if (request.type !== 'calls') return;
    const { session } = request;
    const isOpen = this.#sessions.received(session, request.lowest);
    for (const command of request.calls) {
      const { number } = command;
      if (!isOpen) this.#listener.answered(session, number, undefined);
      else if (!this.#sessions.isRepeated(session, number)) {
        const outcome = this.#sessions.hasRoom(session)
          ? this.#execute(command, isChecked)
          : overloaded('the open calls of this node');
        this.#sessions.answer(session, number, outcome);
        this.#listener.answered(session, number, outcome);
      }
    }
  }

  #execute({ name, input, key }: Command, isChecked: boolean): Outcome {
    if (key === undefined) return this.state.execute(name, input, isChecked);
    const kept = this.#kept.get(key);
    if (kept?.command === name) return { type: 'done', result: kept.result };
    if (kept !== undefined) {
      const message = `the key of this call was already used for the command ${kept.command}: use a new key for each request`;
      return { type: 'failed', error: new SynodError({ code: 'KEY_REUSED', message }) };
    }
    if (!this.#kept.hasRoomFor(key)) return overloaded('the calls with a key in the last ten minutes');
    const outcome = this.state.execute(name, input, isChecked);
    // A call that failed has changed nothing, so it can be repeated with the same key.
    if (outcome.type === 'done')
      this.#kept.keep(key, { command: name, result: outcome.result, atMs: this.state.uptimeMs });
    return outcome;
  }
}

function overloaded(calls: string): Outcome {
  return {
    type: 'failed',
    error: new OverloadedError(`the results of ${calls} have reached their maximum size`),
  };
}
