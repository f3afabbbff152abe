/** Applies the commands of the log to the state of a machine, and reports the outcome of each call. */
import {
  DecodeError,
  type LogIndex,
  type NodeId,
  type StateMachine,
  type StateMachineRestore,
  type SynodError,
} from '@synod/core';
import { type Command, decodeEntry, type LogRequest } from './log-format.js';
import type { Machine } from './machine.js';
import { MachineState, type Outcome } from './machine-state.js';
import { type Answer, ClientSessions, KeptResults, Sessions, type Skipped } from './sessions.js';

/** Receives events about the calls made on any node. Its methods must not throw. */
export interface MachineListener {
  /** A node opened a session. */
  opened(node: NodeId, token: string, session: number): void;
  /** A call was executed, or a request of the session was skipped. */
  answered(session: number, call: number, outcome: Outcome | Skipped): void;
  /** The state was replaced by a snapshot, which may contain the outcomes of pending calls. */
  restored(): void;
  /** The handler of a timer threw. */
  timerFailed(error: SynodError): void;
  /** A command was applied. */
  changed(): void;
  /** An entry was applied completely. Unlike the other methods, this one may throw to stop the node. */
  applied?(index: LogIndex): void;
}

/** The state machine that runs on each node. */
export class ReplicatedMachine implements StateMachine<Outcome | undefined> {
  readonly readsCommandsInPlace = true;
  readonly hasLazySnapshots = true;
  /** The state. */
  readonly state: MachineState;
  /** Log index of the entry that is being applied, or was applied last. */
  index: LogIndex = 0;
  readonly #listener: MachineListener;
  #sessions: Sessions;
  #clients: ClientSessions;
  #kept: KeptResults;

  constructor(machine: Machine<unknown, unknown>, listener: MachineListener) {
    this.state = new MachineState(machine, (error) => listener.timerFailed(error));
    this.#listener = listener;
    this.#sessions = new Sessions(this.state.tree, this.state.runtime);
    this.#clients = new ClientSessions(this.state.tree, this.state.runtime);
    this.#kept = new KeptResults(this.state.tree, this.state.runtime);
  }

  /** Applies an entry. If the entry is a command without a session or asks for a token, returns its outcome. */
  apply(index: LogIndex, entry: Uint8Array): Outcome | undefined {
    let outcome: Outcome | undefined;
    this.index = index;
    try {
      const { stamp, request } = decodeEntry(entry);
      // Upgrade before any timer fires, so that the migration gets the same state on which the leader tested it.
      if (request.type === 'upgrade' && request.index === this.state.index)
        this.state.upgrade(request.version);
      const { uptimeMs } = this.state;
      this.state.advance(stamp);
      this.#clients.expire(uptimeMs, this.state.uptimeMs);
      this.#kept.expire(uptimeMs, this.state.uptimeMs);
      if (request.type === 'direct') outcome = this.#execute(request.command);
      else if (request.type === 'lead') outcome = { type: 'done', result: this.state.issueLeaderToken() };
      else this.#handle(index, request);
    } catch (error) {
      // Skip an entry that cannot be decoded. This is deterministic, because decoding fails on every node.
      if (!(error instanceof DecodeError)) throw error;
    } finally {
      this.#listener.changed();
    }
    this.#listener.applied?.(index);
    return outcome;
  }

  digest(): number {
    return this.state.digest;
  }

  snapshot(): Iterable<Uint8Array> {
    return this.state.snapshot();
  }

  restore(): StateMachineRestore {
    return this.state.restore(() => {
      this.#sessions = new Sessions(this.state.tree, this.state.runtime);
      this.#clients = new ClientSessions(this.state.tree, this.state.runtime);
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

  #handle(index: LogIndex, request: LogRequest): void {
    if (request.type === 'open') {
      this.#listener.opened(request.node, request.token, this.#sessions.open(request, index));
      return;
    }
    if (request.type !== 'calls') return;
    this.#sessions.execute(
      request,
      (command) => this.#execute(command),
      (call, outcome) => this.#listener.answered(request.session, call, outcome),
    );
  }

  #execute(command: Command): Outcome {
    const { name, input, key, client } = command;
    const { state } = this;
    const run = () => state.execute(name, input);
    const runOnce = key === undefined ? run : () => this.#kept.execute(command, state.uptimeMs, run);
    return client === undefined ? runOnce() : this.#clients.execute(name, client, state.uptimeMs, runOnce);
  }
}
