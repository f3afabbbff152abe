/** A script describes a playground run: cluster settings and timed user actions. Running it is deterministic. */

import { type EngineKind, InvalidArgumentError, type NodeId } from '@synod/core';
import { shorten } from '@synod/core/toolkit';

const nodeActions = ['write', 'read', 'campaign', 'crash', 'restart', 'pause', 'resume'] as const;
const linkActions = ['cut', 'heal', 'drop', 'delay'] as const;

/** An action on one node. */
export interface NodeAction {
  readonly type: (typeof nodeActions)[number];
  readonly node: NodeId;
}

/** An action on the link between two nodes, or on messages from `node` to `peer`. */
export interface LinkAction {
  readonly type: (typeof linkActions)[number];
  readonly node: NodeId;
  readonly peer: NodeId;
  /** Which of the messages in flight is dropped or delayed; the oldest is 0. Default: all. */
  readonly message?: number;
}

/** Something that the user does. */
export type Action = NodeAction | LinkAction;

/** An action at a simulated time. */
export type TimedAction = Action & { readonly atMs: number };

/** Settings of the cluster. */
export interface Setup {
  readonly engine: EngineKind;
  readonly nodeCount: number;
  /** Determines election timeouts and the latency of each link. */
  readonly seed: number;
  /** Whether nodes start elections by themselves. */
  readonly hasTimeouts: boolean;
}

/** Settings, and actions in the order of their times. */
export interface Script extends Setup {
  readonly actions: readonly TimedAction[];
}

/** Limits of a script, so that opening a shared URL cannot start a long computation. */
export const scriptLimits = { actions: 500, atMs: 300_000, seed: 999_999 };

/** Returns the ids of the nodes: `n1`, `n2`, and so on. */
export function nodesOf({ nodeCount }: Setup): readonly NodeId[] {
  return Array.from({ length: nodeCount }, (_, index) => `n${index + 1}`);
}

/** Returns whether two nodes are disconnected after the given actions. */
export function isCutAfter(actions: readonly Action[], a: NodeId, b: NodeId): boolean {
  const changes = actions.filter(
    (action) =>
      (action.type === 'cut' || action.type === 'heal') &&
      [action.node, action.peer].every((end) => end === a || end === b),
  );
  return changes.at(-1)?.type === 'cut';
}

/** Formats an action, such as `cut-n1-n2`. */
export function formatAction(action: Action): string {
  const more = 'peer' in action ? [action.peer, action.message] : [];
  return [action.type, action.node, ...more].filter((word) => word !== undefined).join('-');
}

/** Formats actions with their times, such as `0:campaign-n1,1000:write-n1`. */
export function formatActions(actions: readonly TimedAction[]): string {
  return actions.map((action) => `${action.atMs}:${formatAction(action)}`).join(',');
}

/**
 * Parses the result of {@link formatAction}.
 *
 * @throws InvalidArgumentError if the text is not an action in this cluster.
 */
export function parseAction(text: string, setup: Setup): Action {
  const [, word, node = '', peer, message] = /^([a-z]+)-(n\d)(?:-(n\d)(?:-(\d{1,4}))?)?$/.exec(text) ?? [];
  const nodes = nodesOf(setup);
  const onNode = nodeActions.find((type) => type === word);
  const onLink = linkActions.find((type) => type === word);
  if (nodes.includes(node)) {
    if (onNode !== undefined && peer === undefined) return { type: onNode, node };
    if (onLink !== undefined && peer !== undefined && peer !== node && nodes.includes(peer))
      return { type: onLink, node, peer, ...(message === undefined ? {} : { message: Number(message) }) };
  }
  throw new InvalidArgumentError(
    `"${shorten(text, 40)}" is not an action on the nodes ${nodes.join(', ')}, such as crash-n1 or cut-n1-n2`,
  );
}
