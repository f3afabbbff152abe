/**
 * Configures Raft for the explorer: election timeouts never expire, and limits are small, to keep the number of states
 * low.
 */
import { type EngineStart, type NodeId, Random } from '@synod/core';
import { decodeHardState, encodeHardState, type RaftLimits, type RaftMessage } from '@synod/raft';
import type { EngineUnderTest, ExploredEngine } from '@synod/simulator';

/** One entry per append and one append in flight. More of them would only multiply the states. */
const limits: RaftLimits = {
  electionTicks: 100_000,
  heartbeatTicks: 1,
  appendBytesMax: 1,
  appendsInFlightMax: 1,
};

/**
 * Adapts an engine to the explorer.
 *
 * @param engine - The engine as used in fault injection runs, with or without a planted bug. The options that the
 * explorer sets take precedence over the limits that this engine draws.
 */
export function exploredRaft(engine: EngineUnderTest<RaftMessage>): ExploredEngine<RaftMessage> {
  return {
    ...engine,
    create: (start) => {
      const limited: EngineStart & RaftLimits = { ...limits, ...start };
      return engine.create(limited, new Random(0), { clockDriftMax: undefined });
    },
    renameHardState,
  };
}

/** Renames the only node id in a hard state: the candidate that the node voted for. */
function renameHardState(bytes: Uint8Array, rename: (id: NodeId) => string): Uint8Array {
  const state = decodeHardState(bytes);
  const { votedFor } = state;
  return encodeHardState({ ...state, votedFor: votedFor === undefined ? undefined : rename(votedFor) });
}
