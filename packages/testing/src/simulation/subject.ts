/** Interfaces for the system under test: an engine, a state machine, and the requests of its clients. */
import type {
  ConsensusEngine,
  EngineMessage,
  EngineStart,
  Entry,
  Membership,
  MessageCodec,
  NodeId,
  Random,
  StateMachine,
  Term,
} from '@synod/core';
import type { EngineStep } from '@synod/core/recording';

/** A claim that a message makes about its sender, in a form that is the same for all engines. */
export type Claim =
  /** The sender votes for a candidate in a term. */
  | { readonly type: 'vote'; readonly term: Term; readonly candidate: NodeId }
  /** The sender is a candidate in a term, and has voted for itself. */
  | { readonly type: 'candidacy'; readonly term: Term }
  /** The sender leads a term. */
  | { readonly type: 'leads'; readonly term: Term }
  /** The sender has stored the leader's log up to the index `through`, and its own term is at least `term`. */
  | { readonly type: 'holds'; readonly term: Term; readonly through: number }
  /** The sender promises a proposer, which can be itself, not to vote in a lower ballot (Paxos). */
  | { readonly type: 'promise'; readonly term: Term; readonly proposer: NodeId }
  /** The sender has voted in the ballot `term` for the slots (log indexes) in `ranges` (Paxos). */
  | {
      readonly type: 'accepted';
      readonly term: Term;
      readonly ranges: readonly { readonly from: number; readonly through: number }[];
    };

/** The term and vote that an engine has saved (its hard state), for checking that claims are durable. */
export interface DurableVote {
  /** Latest known term. */
  readonly term: Term;
  /** The candidate that this node voted for in this term. */
  readonly votedFor: NodeId | undefined;
}

/** Information about an engine that the checks need. */
export interface CheckedEngine<Message extends EngineMessage> {
  /**
   * Whether nodes vote only for candidates whose log is at least as up-to-date as their own (Raft §5.4.1). If so, the
   * simulator also checks at every commit that no node without the entry could be elected. Default false.
   */
  readonly electsByLog?: boolean;
  /**
   * Returns the ballot in which a node voted for a stored entry. Implemented by engines that decide each slot
   * separately (Paxos). The simulator then checks votes and promises instead of log matching. Without this function,
   * it checks neither for an engine whose codec has the kind `paxos`.
   *
   * @returns `undefined` if the slot is decided and the disk no longer stores the vote's ballot.
   */
  voteBallot?(hardState: Uint8Array | undefined, entry: Entry): Term | undefined;
  /**
   * Whether the nodes that have durably stored an entry form a quorum. Default: a majority of each set of voters in the
   * membership. If your engine has other quorums, set `recovers: false` in its scripts. That skips the final liveness
   * check, which normally keeps only a bare majority of the voters running.
   *
   * @param membership - The membership in effect at the index of the entry.
   * @param holds - Whether a node stores the entry.
   */
  decides?(membership: Membership, holds: (id: NodeId) => boolean): boolean;
  /** Encodes and decodes its messages. */
  readonly codec: MessageCodec<Message>;
  /**
   * Returns the claim that a message makes. If absent, the simulator does not check that claims are durable.
   *
   * @param message - A message that is about to be sent.
   */
  claim?(message: Message): Claim | undefined;
  /**
   * Decodes the term and vote of a hard state.
   *
   * @param hardState - Bytes that the engine has saved.
   */
  readHardState?(hardState: Uint8Array): DurableVote;
}

/** Guarantees about the clocks in a run. */
export interface ClockGuarantee {
  /**
   * Maximum difference between the speeds of clocks, as a fraction such as 0.1; `undefined` if drift is unlimited and
   * leases must be disabled.
   */
  readonly clockDriftMax: number | undefined;
}

/** An engine to simulate. */
export interface EngineUnderTest<Message extends EngineMessage> extends CheckedEngine<Message> {
  /**
   * Creates an engine.
   *
   * @param start - Parameters as in production.
   * @param settings - Random generator with the same state for every node and every start in a run. Draw limits and
   * timeouts from it, so that they vary between runs.
   * @param clocks - Guarantees about the clocks, which determine whether leases are safe.
   */
  create(start: EngineStart, settings: Random, clocks: ClockGuarantee): ConsensusEngine<Message>;
  /** Like `create`, but with another quorum rule, for the fault `editOptions`. Only for engines that have such rules. */
  createWithOtherRule?(
    start: EngineStart,
    settings: Random,
    clocks: ClockGuarantee,
  ): ConsensusEngine<Message>;
}

/** A request of a client with its answer and their times, as observed by the client. */
export interface ClientOperation<Input, Output> {
  /** Number of the client. After a request with unknown outcome, a client continues under a new number. */
  readonly process: number;
  /** The request. */
  readonly input: Input;
  /** The answer; `undefined` when there was none. */
  readonly output: Output | undefined;
  /** Time of the request in microseconds. */
  readonly calledAt: number;
  /** Time of the answer in microseconds; `Infinity` when the outcome is unknown. */
  readonly returnedAt: number;
}

/** The client that sends the next request. */
export interface ClientTurn {
  /** Number of the client, from 1. After a request with unknown outcome, a client gets a new number. */
  readonly client: number;
  /** Number of this client's request, from 1. */
  readonly sequence: number;
  /** Random generator of the client. */
  readonly random: Random;
}

/**
 * A state machine and its clients.
 *
 * @typeParam Machine - The state machine.
 * @typeParam Input - A request.
 * @typeParam Output - An answer: the result of `apply` or `read`.
 */
export interface Workload<Machine extends StateMachine<Output>, Input, Output> {
  /** Creates an empty state machine. */
  createMachine(): Machine;
  /**
   * Draws a client's next request.
   *
   * @param turn - The client that sends it.
   */
  next(turn: ClientTurn): Input;
  /** Returns the command for a request, or `undefined` for a read-only request. */
  encode(input: Input): Uint8Array | undefined;
  /** Answers a read-only request. Called on any node after a linearizable read barrier. */
  read?(machine: Machine, input: Input): Output;
  /**
   * What a client does when a command gets no answer. With `repeat`, it resends the bytes, so the state machine must
   * detect duplicates. With `giveUp`, it leaves the outcome unknown and continues as a new client. Default `giveUp`.
   */
  readonly withoutAnswer?: 'repeat' | 'giveUp';
  /**
   * Checks an invariant of the state after every command.
   *
   * @returns Description of the violation, or `undefined`.
   */
  check?(machine: Machine): string | undefined;
  /**
   * Checks the complete history of all clients at the end of each run, for example for linearizability.
   *
   * @param history - All operations, in the order of their start.
   * @returns Description of the violation, or `undefined`.
   */
  checkHistory?(history: readonly ClientOperation<Input, Output>[]): string | undefined;
}

/** The system under test. */
export interface Subject<Message extends EngineMessage, Machine extends StateMachine<Output>, Input, Output> {
  /** The engine. */
  readonly engine: EngineUnderTest<Message>;
  /** The state machine and its clients. */
  readonly workload: Workload<Machine, Input, Output>;
}

/** Callbacks during a run. */
export interface RunOptions<Message extends EngineMessage> {
  /** Called with every input just before the engine processes it. `starts` counts how often the node has started. */
  readonly onInput?:
    | ((atUs: number, node: NodeId, starts: number, input: EngineStep<Message>) => void)
    | undefined;
}

/** A `Subject` without its specific types. The simulated cluster treats messages, requests and answers as opaque. */
export type AnySubject = Subject<EngineMessage, StateMachine<unknown>, unknown, unknown>;
