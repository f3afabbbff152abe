/** Apart from served-client.ts, so that the public declarations do not need the types of `ws`. */
import type { Machine } from '../machine/machine.js';
import type { Monitoring } from '../node/monitoring.js';
import type { OpenCalls } from '../node/open-calls.js';
import type { Reads } from '../node/reads.js';

/** The parts of a node that serve clients. */
export interface ServedNode {
  readonly machine: Machine<unknown, unknown>;
  readonly calls: OpenCalls;
  readonly reads: Reads;
  readonly monitoring: Monitoring;
  isOpen(): boolean;
}
