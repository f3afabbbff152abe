/** What `expose` needs of a node, beyond its public interface. */
import type { ClientLimits } from '../machine/client-sessions.js';
import type { Machine } from '../machine/machine.js';
import type { ClientStamp } from '../machine/requests.js';
import type { Views } from '../web/views.js';
import type { Monitoring } from './monitoring.js';

/** The property `~expose` of a node. */
export interface Exposable {
  readonly machine: Machine<unknown, unknown>;
  readonly monitoring: Monitoring;
  /** Returns the views of the node, which all its servers share. */
  readonly views: () => Views;
  /** A simulation sets small limits, so that sessions are often deleted. They apply from the node's next election on. */
  clientLimits?: ClientLimits;
  /** Calls a command through the session of a client. With the number 0, it opens that session instead. */
  readonly call: (name: string, input: unknown, client: ClientStamp) => Promise<unknown>;
}
