/** Decides whether a node may be stopped now without losing the majority. */
import { type NodeId, SynodError } from '@synod/core';
import type { StopDocument } from '../documents/explain-documents.js';
import { distinct, formatList, limits } from '../signals/quantities.js';
import { type ClusterView, lagOf, type Observation, viewOf, works } from './cluster-view.js';

/**
 * Returns whether a majority remains without `node`. A voter counts only if it has just answered, and is ready, caught
 * up and connected. During a membership change, both the old and the new voters must keep a majority.
 */
export function mayStop(node: NodeId, observation: Observation): StopDocument {
  const view = viewOf(observation);
  const { nodes, voters, links, leading } = view;
  if (!nodes.some(({ id }) => id === node)) {
    const message = `there is no node ${node}: the nodes are ${formatList(nodes.map(({ id }) => id))}`;
    throw new SynodError({ code: 'NODE_NOT_FOUND', message });
  }
  if (leading === undefined)
    return {
      node,
      mayStop: false,
      reason: `No leader answers, so it is unknown whether a majority works without ${node}.`,
    };
  const sets = [voters, leading.membership.outgoingVoters].filter((set) => set.length > 0);
  const others = distinct(sets.flat()).filter((id) => id !== node);
  const able = others.filter((id) => obstacleOf(id, view) === undefined);
  const groups = able.map((from) =>
    able.filter(
      (peer) =>
        peer === from || links.some((link) => link.from === from && link.peer === peer && works(link)),
    ),
  );
  const majority = groups.find((group) =>
    sets.every((set) => 2 * set.filter((id) => group.includes(id)).length > set.length),
  );
  if (majority !== undefined)
    return { node, mayStop: true, reason: `Without ${node}, a majority remains: ${formatList(majority)}.` };
  const linksOf = (id: NodeId) => {
    const missing = able.filter((peer) => !groups[able.indexOf(id)]?.includes(peer));
    return missing.length === 0 ? '' : `, but has no working link to ${formatList(missing)}`;
  };
  const facts = others.map((id) => `; ${id} ${obstacleOf(id, view) ?? `is ready${linksOf(id)}`}`).join('');
  const reason = `Without ${node}, no majority of the voters is ready and connected with each other${facts}.`;
  return { node, mayStop: false, reason };
}

function obstacleOf(id: NodeId, view: ClusterView): string | undefined {
  const status = view.reports.find((each) => each.id === id);
  if (status === undefined) return 'does not answer';
  if (status.state !== 'running') return `is ${status.state}`;
  if (status.storage?.full === true) return 'has a full disk';
  if (status.replica?.damage !== undefined) return 'has a damaged log';
  if (status.ready !== true) return 'is not ready';
  return (lagOf(view, { id, status }) ?? 0) > limits.lagEntries ? 'has not caught up' : undefined;
}
