/** What a scenario needs from an engine in addition to the `ConsensusEngine` interface. */
import type {
  ConsensusEngine,
  EngineMessage,
  EngineStart,
  LogIndex,
  MessageCodec,
  NodeId,
  Term,
} from '@synod/core';

/** Contents of a node's disk before the scenario begins. */
export interface GivenState {
  /** Current term or ballot. */
  readonly term: Term;
  /** The candidate that the node voted for in this term. */
  readonly votedFor: NodeId | undefined;
  /** Highest index known to be committed. */
  readonly commitIndex: LogIndex;
}

/** Adapter that makes an engine usable in scenarios. */
export interface ScenarioEngine<Message extends EngineMessage> {
  /**
   * Creates an engine.
   *
   * @param start - Id and recovered state of the node.
   * @param options - The engine's own options, from the `name=value` arguments of the `cluster` directive.
   */
  create(start: EngineStart, options: ReadonlyMap<string, string>): ConsensusEngine<Message>;
  /** Message codec. Every message is encoded and decoded on its way. */
  readonly codec: MessageCodec<Message>;
  /**
   * Describes a message, beginning with its name, without sender and receiver.
   *
   * @param message - The message.
   */
  describeMessage(message: Message): string;
  /**
   * Describes a saved hard state.
   *
   * @param bytes - The encoded hard state.
   */
  describeHardState(bytes: Uint8Array): string;
  /**
   * Encodes the hard state that a `given` directive describes.
   *
   * @param state - The hard state.
   */
  encodeHardState(state: GivenState): Uint8Array;
}
