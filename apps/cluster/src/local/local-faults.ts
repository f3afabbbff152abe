/**
 * Injects faults into the processes of a local cluster: by signals, and through the agent that each process preloads.
 */
import * as path from 'node:path';
import { InvalidArgumentError, type NodeId } from '@synod/core';
import { faultsOfNode } from '../faults/node-faults.js';
import type { FaultControl } from '../gateway/gateway-options.js';
import type { ActiveFault } from '../rest/fault-documents.js';
import { RestError } from '../rest/rest-errors.js';
import type { NodeProcess } from './node-process.js';

/** Arguments for `node` that preload the agent. The build puts the agent beside the program. */
export const agentArguments: readonly string[] = [
  '--import',
  new URL('./fault-agent.js', import.meta.url).href,
];

/** The faults of a local cluster. */
export class LocalFaults implements FaultControl {
  readonly #processes: ReadonlyMap<NodeId, NodeProcess>;
  readonly #peerPorts: ReadonlyMap<NodeId, number>;
  readonly #data: string;
  #active: readonly ActiveFault[] = [];

  /**
   * @param processes - The node processes. Their arguments must include {@link agentArguments}.
   * @param peerPorts - Their peer ports, in the same order.
   * @param data - Directory of the cluster.
   */
  constructor(processes: ReadonlyMap<NodeId, NodeProcess>, peerPorts: readonly number[], data: string) {
    this.#processes = processes;
    this.#peerPorts = new Map([...processes.keys()].map((id, at) => [id, peerPorts[at] ?? 0]));
    this.#data = data;
  }

  async kill(id: NodeId): Promise<void> {
    await this.#running(id).kill();
  }

  async restart(id: NodeId): Promise<void> {
    const node = this.#process(id);
    if (node.isAlive)
      throw new RestError({ code: 'PROCESS_STATE', message: `node ${id} is running: kill it first` });
    node.start();
    this.apply(this.active());
  }

  active(): readonly ActiveFault[] {
    // A pause fault is no longer active once the paused process has exited.
    return this.#active.filter(
      ({ type, nodes }) => type !== 'pause' || nodes.every((id) => this.#process(id).isPaused),
    );
  }

  apply(faults: readonly ActiveFault[]): void {
    for (const fault of faults) this.#check(fault);
    this.#active = faults;
    for (const [id, node] of this.#processes) {
      node.send({ data: path.join(this.#data, id), ...faultsOfNode(id, faults, this.#peerPorts) });
      node.setPaused(faults.some(({ type, nodes }) => type === 'pause' && nodes.includes(id)));
    }
  }

  #check({ type, nodes }: ActiveFault): void {
    for (const id of nodes) this.#process(id);
    if (type === 'partition' && nodes.length === this.#processes.size)
      throw new InvalidArgumentError(
        'the partition has all nodes on one side: leave at least one on the other',
      );
    if (type !== 'pause') return;
    if (process.platform === 'win32')
      throw new RestError({
        code: 'UNSUPPORTED',
        message: 'Windows cannot pause a process: use a partition',
      });
    for (const id of nodes) this.#running(id);
  }

  #running(id: NodeId): NodeProcess {
    const node = this.#process(id);
    if (node.isAlive) return node;
    throw new RestError({ code: 'PROCESS_STATE', message: `node ${id} is already stopped` });
  }

  #process(id: NodeId): NodeProcess {
    const node = this.#processes.get(id);
    if (node !== undefined) return node;
    const message = `unknown node ${id.slice(0, 64)}: this gateway runs ${[...this.#processes.keys()].join(', ')}`;
    throw new RestError({ code: 'NODE_NOT_FOUND', message });
  }
}
