/** Types of the JSON documents of `/v1/faults`. */
import type { NodeId } from '@synod/core';

/** Body of `POST /v1/faults`. */
export interface Fault {
  readonly type: FaultType;
  /** The node, the two ends of a link (sender first), or one side of a partition. */
  readonly nodes: readonly NodeId[];
  /** Size of the fault: a percentage for `loss`, otherwise milliseconds. Absent if the fault type has no amount. */
  readonly amount?: number | undefined;
}

/** A fault that lasts until it is healed. */
export interface ActiveFault extends Fault {
  /** Id for `DELETE /v1/faults/{id}`, such as `delay-n1-n2`. A new fault replaces one with the same id. */
  readonly id: string;
  /** Text for people. */
  readonly description: string;
}

/** Kind of a fault. */
export type FaultType =
  | 'pause'
  | 'partition'
  | 'cut'
  | 'cut-one-way'
  | 'delay'
  | 'loss'
  | 'slow-disk'
  | 'full-disk'
  | 'clock';
