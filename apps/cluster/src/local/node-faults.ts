/**
 * The faults to inject into one node. `synod demo` sends them to `fault-agent.ts`, which runs in the node's process.
 */

import type { NodeId } from '@synod/core';
import type { Fault, FaultType } from '../api/rest-documents.js';

/** All current faults of a process. */
export interface NodeFaults {
  /** The node's data directory. */
  readonly data: string;
  /** The links to all peers, including those without faults. */
  readonly links: readonly LinkFaults[];
  readonly syncDelayMs: number;
  readonly isDiskFull: boolean;
  readonly clockOffsetMs: number;
}

/** Faults of the connections to the peer that listens on `port`. */
export interface LinkFaults {
  readonly port: number;
  readonly outgoing: PathFaults;
  readonly incoming: PathFaults;
}

/** Faults of one direction of a link. */
export interface PathFaults {
  readonly isCut: boolean;
  readonly delayMs: number;
  /** Share of lost packets, from 0 to below 1. */
  readonly loss: number;
}

/** Selects, from all active faults, those that affect one node. */
export function faultsOfNode(
  node: NodeId,
  faults: readonly Fault[],
  peerPorts: ReadonlyMap<NodeId, number>,
): Omit<NodeFaults, 'data'> {
  const find = (type: FaultType, ...ids: NodeId[]): Fault | undefined =>
    faults.find((fault) => fault.type === type && ids.every((id) => fault.nodes.includes(id)));
  const path = (from: NodeId, to: NodeId): PathFaults => ({
    isCut: faults.some((fault) => cuts(fault, from, to)),
    delayMs: find('delay', from, to)?.amount ?? 0,
    loss: (find('loss', from, to)?.amount ?? 0) / 100,
  });
  return {
    links: [...peerPorts]
      .filter(([peer]) => peer !== node)
      .map(([peer, port]) => ({ port, outgoing: path(node, peer), incoming: path(peer, node) })),
    syncDelayMs: find('slow-disk', node)?.amount ?? 0,
    isDiskFull: find('full-disk', node) !== undefined,
    clockOffsetMs: find('clock', node)?.amount ?? 0,
  };
}

function cuts({ type, nodes }: Fault, from: NodeId, to: NodeId): boolean {
  if (type === 'partition') return nodes.includes(from) !== nodes.includes(to);
  if (type === 'cut-one-way') return nodes[0] === from && nodes[1] === to;
  return type === 'cut' && nodes.includes(from) && nodes.includes(to);
}
