/**
 * Checks claims. A claim states what a scenario demonstrates. It is checked on every run. Unlike the expected output,
 * it is never regenerated. `claim n1 role=leader log=1,1,2 x=applied` is about one node, and `claim leaders=n1` is
 * about the whole cluster.
 */
import type { EngineMessage } from '@synod/core';
import type { ScenarioCluster } from './scenario-cluster.js';
import type { ScenarioNode } from './scenario-node.js';
import { ScenarioError } from './script.js';

/**
 * Checks a claim.
 *
 * @throws {@link ScenarioError} with the actual value when the claim is false.
 */
export function checkClaim<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  words: readonly string[],
): void {
  const [first = '', ...rest] = words;
  const node = first.includes('=') ? undefined : cluster.node(first);
  for (const word of node === undefined ? words : rest) {
    const [key = '', wanted = ''] = word.split('=');
    const actual = node === undefined ? valueForCluster(cluster, key) : valueForNode(node, key);
    if (actual !== wanted) {
      throw new ScenarioError(
        `claim: ${node?.id ?? 'all'} ${key} is ${actual || 'empty'}, not ${wanted || 'empty'}`,
      );
    }
  }
}

function valueForCluster<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  key: string,
): string {
  const up = [...cluster.nodes.values()].filter((node) => node.up);
  if (key === 'leaders') {
    return up
      .filter((node) => node.engine.status().role === 'leader')
      .map((node) => node.id)
      .join(',');
  }
  if (key === 'network') return `${cluster.network.inFlight.length}`;
  throw new ScenarioError(`${key} cannot be claimed for all nodes: use leaders or network`);
}

function valueForNode<Message extends EngineMessage>(node: ScenarioNode<Message>, key: string): string {
  const status = node.engine.status();
  switch (key) {
    case 'role':
      return status.role;
    case 'term':
      return `${status.term}`;
    case 'leader':
      return status.leader ?? 'none';
    case 'commit':
      return `${status.commitIndex}`;
    case 'last':
      return `${status.lastIndex}`;
    case 'first':
      return `${status.firstIndex}`;
    case 'durable':
      return `${status.durableIndex}`;
    case 'log':
      return node.termsOfLog().join(',');
    case 'applied':
      return node.machine.commands.join(',');
    case 'voters':
      return node.voters.join(',');
    default:
      return status.peers.find((peer) => peer.id === key)?.state ?? node.outcomes.get(key) ?? 'unknown';
  }
}
