/** Opens a node that uses the real disk and network. */

import type { MonitoringOptions } from '@synod/etcd-server/http';
import { parseSettings } from '@synod/node';
import {
  type ApplicationOptions,
  applicationOptionNames,
  prepareApplicationNode,
  warn,
  warnOfLowMemory,
} from '@synod/node/system';
import type { ServeOptions } from './clients/client-server.js';
import { type Machine, parseMachine } from './machine/machine.js';
import { MachineNode } from './node/machine-node.js';
import type { Node } from './node/node.js';
import { openReplayFile, ReplayGuard, setupOf } from './node/replay-guard.js';

/** Options of {@link open}. */
export interface OpenOptions<State, Commands, Views = unknown> extends ApplicationOptions {
  /** The state machine. All nodes must run the same one. */
  readonly machine: Machine<State, Commands, Views>;
  /**
   * Offers commands and views to web pages and other clients, which use `connect` from `synod/client`. Default: none.
   */
  readonly serve?: ServeOptions<Commands, Views>;
  /** Publishes the URL of this node's `requestHandler`, and switches recordings and traces on. Default: none of these. */
  readonly monitoring?: MonitoringOptions;
}

/**
 * Opens a node of a cluster. The node becomes active as soon as it has connected to enough peers; calls wait until
 * then.
 *
 * @throws InvalidArgumentError when an option is wrong, UnprotectedNodeError when other machines could connect without
 * `token` or `tls`, TransportListenError when the port is in use,
 * StorageLockedError when another process uses the directory, and a SynodError with the code
 * `IDENTITY_MISMATCH` when the directory belongs to another node or cluster, or `JOIN_FAILED` when the address in `join`
 * does not answer within 15 seconds.
 *
 * @example The founding members of a cluster.
 * ```ts
 * const node = await open({
 *   machine: locks,
 *   id: 'n1',
 *   directory: 'data/n1',
 *   peers: { n1: 'ws://10.0.0.1:7000', n2: 'ws://10.0.0.2:7000', n3: 'ws://10.0.0.3:7000' },
 *   token: process.env.SYNOD_TOKEN,
 * });
 * const lock = await node.commands.acquire({ name: 'db', owner: 'me' });
 * ```
 *
 * @example A node that joins later.
 * ```ts
 * const [address, join] = ['ws://10.0.0.4:7000', 'ws://10.0.0.1:7000'];
 * const node = await open({ machine: locks, id: 'n4', directory: 'data/n4', address, join, token });
 * await node.members.replace('n3', 'n4');
 * ```
 */
export async function open<State, Commands, Views>(
  options: OpenOptions<State, Commands, Views>,
): Promise<Node<State, Commands>> {
  const others = ['machine', ...applicationOptionNames, 'serve'];
  const settings = parseSettings(options, 'node', { program: 'library', others });
  const { machine, serve, id, directory, monitoring } = options;
  parseMachine(machine);
  const setup = setupOf(machine);
  const prepared = await prepareApplicationNode(options, settings, { machineKind: 'synod' });
  const isChecked = process.env.NODE_ENV !== 'production';
  const replay = new ReplayGuard(setup, openReplayFile(directory), isChecked);
  const node = new MachineNode({
    machine,
    replay,
    monitoring,
    timeOfDay: Date.now,
    isChecked,
    node: prepared,
  });
  const opened = await node.open();
  warnOfLowMemory(opened);
  if (isChecked) replay.snapshotOften(opened);
  node.failed.catch(({ message }: Error) => {
    const advice =
      opened.divergence === undefined ? '' : '. Until then, keep it running, because it still votes';
    warn(`${id} has stopped: ${message}${advice}`);
  });
  try {
    if (serve !== undefined) await node.serve(serve);
    return node;
  } catch (error) {
    await node.stop();
    throw error;
  }
}
