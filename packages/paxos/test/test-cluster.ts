/** A cluster of Multi-Paxos engines that tests control step by step. */
import type { NodeId } from '@synod/core';
import { SteppedCluster } from '@synod/testing';
import {
  createMultiPaxosEngine,
  type MultiPaxosLimits,
  type MultiPaxosMessage,
  multiPaxosMessageCodec,
} from '../src/index.js';

/** Options of a test cluster. Limits apply to all nodes. */
export interface TestClusterOptions extends MultiPaxosLimits {
  readonly ids?: readonly NodeId[];
  /** Nodes that also run, but are not members at first. */
  readonly spare?: readonly NodeId[];
  readonly seed?: number;
}

/** All nodes, and the messages between them. */
export class TestCluster extends SteppedCluster<MultiPaxosMessage> {
  constructor(options: TestClusterOptions = {}) {
    const { ids, spare, seed, ...limits } = options;
    super({
      create: (start) => createMultiPaxosEngine({ ...limits, ...start }),
      codec: multiPaxosMessageCodec,
      ids,
      spare,
      seed,
    });
  }
}
