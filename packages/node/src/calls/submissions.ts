/**
 * Takes submitted commands from any node to the leader. Commands that start together travel as a batch: a follower
 * forwards them in one call, and the leader proposes them in one round. Each keeps its own log entry and outcome.
 */
import type { LogIndex, NodeId, SynodError } from '@synod/core';
import type { Platform } from '../contracts/platform.js';
import {
  type BatchedCommand,
  commandOverheadBytes,
  readBatch,
  readOutcomes,
  writeBatch,
  writeOutcomes,
} from './batch-format.js';
import { BatchWindow } from './batch-window.js';
import type { CallOptions } from './call-table.js';
import { Gathering } from './gathering.js';
import type { OpenWrites } from './open-writes.js';
import type { PeerCalls } from './peer-calls.js';
import type { Receiver, SubmitOptions } from './proposals.js';
import { type RemoteError, remoteError } from './remote-errors.js';

interface Dependencies {
  readonly id: NodeId;
  readonly platform: Platform;
  readonly peers: PeerCalls;
  readonly openWrites: OpenWrites;
  /** Size of the largest command, and thus of a call that the transport surely accepts. */
  readonly commandBytesMax: number;
  isLeader(): boolean;
  /** Returns the leader, or the reason why this node takes no commands now. */
  route(): NodeId | SynodError;
  /** Returns the reason why this node must not forward a command, if there is one. */
  forwardingRefusal(command: BatchedCommand): SynodError | undefined;
  /** Returns the error that lets a peer try the next leader. */
  notLeader(): SynodError;
  /** Proposes a command on this node. */
  propose(
    command: Uint8Array,
    options: SubmitOptions,
    receiver: Receiver<{ readonly index: LogIndex }>,
  ): void;
}

/** A command on its way, with the functions that receive its outcome. */
interface Submission extends BatchedCommand, CallOptions {
  /** Whether a peer has sent it. It is then not forwarded again. */
  readonly isForwarded: boolean;
  readonly resolve: (index: LogIndex) => void;
  readonly reject: (error: unknown) => void;
}

type Batch = [Submission, ...Submission[]];

/** Gives a command that has started its outcome. */
type End = (submission: Submission, outcome: LogIndex | Error) => void;

const method = 'submitBatch';
/**
 * Size of a full batch, in bytes. A full batch waits no longer, because its bytes already cost more than its round, and
 * because no limit on pending bytes counts a command until it starts.
 */
const batchBytesMax = 64 * 1024;

/** The submitted commands of one node. They reach the leader's log in the order of their submission. */
export class Submissions {
  readonly #deps: Dependencies;
  readonly #window: BatchWindow<Submission>;
  #waitingBytes = 0;

  constructor(deps: Dependencies) {
    this.#deps = deps;
    const gathering = new Gathering();
    // Only the leader gathers, because only it sees the rounds and all of their callers.
    this.#window = new BatchWindow(
      deps.platform,
      (submissions, onEnd) => this.#start(submissions, onEnd),
      () => (deps.isLeader() ? gathering : undefined),
    );
    deps.peers.handleOwn(method, (batch, _, timeoutMs) => this.#receive(readBatch(batch), timeoutMs));
  }

  /**
   * Implements `ClusterNode.submit`.
   *
   * @param command - It must never change.
   */
  submit(command: Uint8Array, { freesSpace = false, timeoutMs, signal }: SubmitOptions): Promise<LogIndex> {
    return new Promise((resolve, reject) =>
      this.#add({ command, freesSpace, timeoutMs, signal, isForwarded: false, resolve, reject }),
    );
  }

  /** Starts the commands that wait for the next round. */
  startWaiting(): void {
    this.#window.startWaiting();
  }

  /** Submits a peer's batch, and resolves with the answer when each command has an outcome. */
  #receive(batch: readonly BatchedCommand[], timeoutMs: number): Promise<Uint8Array> {
    const { promise, resolve: answer } = Promise.withResolvers<Uint8Array>();
    const outcomes: (LogIndex | RemoteError)[] = batch.map(() => 0);
    let left = batch.length;
    batch.forEach(({ command, freesSpace }, at) => {
      const resolve = (outcome: LogIndex | RemoteError) => {
        outcomes[at] = outcome;
        if (--left === 0) answer(writeOutcomes(outcomes));
      };
      const reject = (error: unknown) => resolve(remoteError(error, this.#deps.id));
      this.#add({ command, freesSpace, timeoutMs, signal: undefined, isForwarded: true, resolve, reject });
    });
    return promise;
  }

  #add(submission: Submission): void {
    const refusal = this.#deps.openWrites.begin();
    if (refusal !== undefined) return submission.reject(refusal);
    this.#window.add(submission);
    this.#waitingBytes += submission.command.length;
    if (this.#waitingBytes >= batchBytesMax) this.startWaiting();
  }

  #start(submissions: readonly Submission[], onEnd: () => void): void {
    const { id, openWrites, commandBytesMax } = this.#deps;
    this.#waitingBytes = 0;
    const end: End = ({ resolve, reject }, outcome) => {
      openWrites.end();
      onEnd();
      if (typeof outcome === 'number') resolve(outcome);
      else reject(outcome);
    };
    const route = this.#deps.route();
    const accepted: Submission[] = [];
    for (const submission of submissions) {
      const refusal = this.#refusal(submission, route);
      if (refusal === undefined) accepted.push(submission);
      else end(submission, refusal);
    }
    if (route === id) for (const submission of accepted) this.#propose(submission, end);
    else if (typeof route === 'string')
      for (const batch of batchesOf(accepted, Math.min(batchBytesMax, commandBytesMax)))
        this.#forward(route, batch, end);
  }

  #refusal(submission: Submission, route: NodeId | SynodError): SynodError | undefined {
    if (route === this.#deps.id) return undefined;
    if (submission.isForwarded) return this.#deps.notLeader();
    return typeof route === 'string' ? this.#deps.forwardingRefusal(submission) : route;
  }

  #propose(submission: Submission, end: End): void {
    const { command, freesSpace, timeoutMs, signal } = submission;
    this.#deps.propose(
      command,
      { freesSpace, timeoutMs, signal },
      { resolve: ({ index }) => end(submission, index), reject: (error) => end(submission, error) },
    );
  }

  #forward(leader: NodeId, batch: Batch, end: End): void {
    const [{ timeoutMs, signal }] = batch;
    const decode = (answer: Uint8Array) => readOutcomes(answer, batch);
    this.#deps.peers.callFor(decode, leader, method, writeBatch(batch), { timeoutMs, signal }).then(
      (outcomes) => {
        for (const [submission, outcome] of outcomes) end(submission, outcome);
      },
      (error: Error) => {
        for (const submission of batch) end(submission, error);
      },
    );
  }
}

/** Divides commands into batches, in their order. Those of a batch share a call, and so its time limit and signal. */
function batchesOf(submissions: readonly Submission[], bytesMax: number): Batch[] {
  const batches: Batch[] = [];
  let bytes = 0;
  for (const submission of submissions) {
    const { command, timeoutMs, signal } = submission;
    const size = commandOverheadBytes + command.length;
    const last = batches.at(-1);
    bytes += size;
    if (last && bytes <= bytesMax && last[0].timeoutMs === timeoutMs && last[0].signal === signal)
      last.push(submission);
    else {
      batches.push([submission]);
      bytes = size;
    }
  }
  return batches;
}
