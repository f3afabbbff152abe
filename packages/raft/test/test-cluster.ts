/** A cluster of Raft engines that tests control step by step. */
import { type EngineStart, encodeUtf8, type NodeId } from '@synod/core';
import { DiskModel, SteppedCluster } from '@synod/testing';
import {
  createRaftEngine,
  encodeHardState,
  type RaftLimits,
  type RaftMessage,
  raftMessageCodec,
} from '../src/index.js';

export { membersOf } from '@synod/testing';

/** Options of a test cluster. Limits apply to all nodes. */
export interface TestClusterOptions extends RaftLimits, Pick<EngineStart, 'limits' | 'savesInFlightMax'> {
  readonly ids?: readonly NodeId[];
  /** Nodes that also run, but are not members at first. */
  readonly spare?: readonly NodeId[];
  /** Limits of individual nodes. */
  readonly limitsOf?: Readonly<Record<NodeId, RaftLimits>>;
  readonly seed?: number;
  /** Initial disks, by node. */
  readonly disks?: Readonly<Record<NodeId, DiskModel>>;
}

/** All nodes, and the messages between them. */
export class TestCluster extends SteppedCluster<RaftMessage> {
  constructor(options: TestClusterOptions = {}) {
    const { ids, spare, limitsOf = {}, seed, disks, ...limits } = options;
    super({
      create: (start) => createRaftEngine({ ...limits, ...limitsOf[start.id], ...start }),
      codec: raftMessageCodec,
      ids,
      spare,
      seed,
      disks,
    });
  }
}

/** Returns a disk with a log of the given terms, as in the figures of the paper. */
export function diskWithTerms(terms: readonly number[], term: number, votedFor = ''): DiskModel {
  const disk = new DiskModel();
  for (const [offset, entryTerm] of terms.entries()) {
    const index = offset + 1;
    disk.entries.set(index, {
      index,
      term: entryTerm,
      kind: 'command',
      data: encodeUtf8(`${entryTerm}.${index}`),
    });
  }
  const vote = votedFor === '' ? undefined : votedFor;
  disk.hardState = encodeHardState({ term, votedFor: vote, commitIndex: 0, startNumber: 1 });
  return disk;
}
