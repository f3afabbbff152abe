/** Applies the commands of the log to the state of a machine, and reports the outcome of each call. */
import {
  DecodeError,
  type LogIndex,
  type StateMachine,
  type StateMachineRestore,
  type SynodError,
} from '@synod/core';
import { type Command, decodeEntry, type LogRequest } from './log-format.js';
import type { Machine } from './machine.js';
import { MachineState, type Outcome } from './machine-state.js';
import { ClientSessions, KeptResults, Sessions, type Skipped } from './sessions.js';

/** Receives events about the calls made on any node. Its methods must not throw. */
export interface MachineListener {
  /** The process with this token opened a session. */
  opened?(token: string, session: number): void;
  /** A call was executed, or a request of the session was skipped. */
  answered?(session: number, call: number, outcome: Outcome | Skipped): void;
  /** The state was replaced by a snapshot, which may contain the outcomes of pending calls. */
  restored?(): void;
  /** The handler of a timer threw. */
  timerFailed(error: SynodError): void;
  /** A command was applied. */
  changed?(): void;
  /** An entry was applied completely. Unlike the other methods, this one may throw to stop the node. */
  applied?(index: LogIndex): void;
}

/** The state machine that runs on each node. */
export class ReplicatedMachine implements StateMachine<Outcome | undefined> {
  readonly readsCommandsInPlace = true;
  readonly hasLazySnapshots = true;
  readonly machineKind = 'synod';
  /** The state. */
  readonly state: MachineState;
  /** Log index of the entry that is being applied, or was applied last. */
  index: LogIndex = 0;
  readonly #listener: MachineListener;
  #runtime: ReturnType<typeof runtimeOf>;

  constructor(machine: Machine<unknown, unknown>, listener: MachineListener) {
    this.state = new MachineState(machine, (error) => listener.timerFailed(error));
    this.#listener = listener;
    this.#runtime = runtimeOf(this.state);
  }

  /** The sessions of the nodes. */
  get sessions(): Sessions {
    return this.#runtime.sessions;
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
      this.#runtime.clients.expire(uptimeMs, this.state.uptimeMs);
      this.#runtime.kept.expire(uptimeMs, this.state.uptimeMs);
      outcome = this.#handle(index, request);
    } catch (error) {
      // Skip an entry that cannot be decoded. This is deterministic, because decoding fails on every node.
      if (!(error instanceof DecodeError)) throw error;
    } finally {
      this.state.saveIndex();
      this.#listener.changed?.();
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
      this.#runtime = runtimeOf(this.state);
      this.#listener.restored?.();
      this.#listener.changed?.();
    });
  }

  beginEpoch(first: number): void {
    this.state.beginEpoch(first);
  }

  #handle(index: LogIndex, request: LogRequest): Outcome | undefined {
    if (request.type === 'direct') return this.#execute(request.command);
    if (request.type === 'lead') return { type: 'done', result: this.state.issueLeaderToken() };
    if (request.type === 'open') {
      const session = this.sessions.open(request, index);
      this.#listener.opened?.(request.token, session);
    } else if (request.type === 'calls')
      this.sessions.execute(
        request,
        (command) => this.#execute(command),
        (call, outcome) => this.#listener.answered?.(request.session, call, outcome),
      );
    return undefined;
  }

  #execute(command: Command): Outcome {
    const { name, input, key, client } = command;
    const { state } = this;
    if (key === undefined && client === undefined) return state.execute(name, input);
    const run = () => state.execute(name, input);
    const runOnce = key === undefined ? run : () => this.#runtime.kept.execute(command, state.uptimeMs, run);
    return client === undefined
      ? runOnce()
      : this.#runtime.clients.execute(name, client, state.uptimeMs, runOnce);
  }
}

function runtimeOf({ tree, runtime }: MachineState) {
  const sessions = new Sessions(tree, runtime);
  return { sessions, clients: new ClientSessions(tree, runtime), kept: new KeptResults(tree, runtime) };
}
