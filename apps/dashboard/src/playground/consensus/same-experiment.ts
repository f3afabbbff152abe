/**
 * Carries a script over to the other engine. The engines elect different leaders at different times, so the same node
 * names would turn the crash of a leader into the crash of a follower. The actions follow the roles instead.
 */
import type { EngineKind, NodeId } from '@synod/core';
import { faultScripts } from './fault-scripts.js';
import { type Action, formatActions, isCutAfter, nodesOf, type Script, scriptLimits } from './script.js';
import { Simulation } from './simulation.js';

/** A script for the other engine, and a sentence for each way in which it differs from the original. */
export interface Experiment {
  readonly script: Script;
  readonly notes: readonly string[];
}

/** Time that an action waits for the other engine's election: the longest election timeout, and one more attempt. */
const electionMsMax = 4000;
/** Limits the sum of these waits, so that the two runs stay comparable. */
const delayMsMax = 10_000;

/** Returns the script that does to `engine` what `script` does to its own engine. */
export function sameExperiment(script: Script, engine: EngineKind): Experiment {
  // The predefined scripts are written for both engines.
  const isPredefined = faultScripts.some(({ query }) => query.endsWith(`=${formatActions(script.actions)}`));
  if (engine === script.engine || (isPredefined && script.seed === 1))
    return { script: { ...script, engine }, notes: [] };
  const original = new Simulation(script);
  const other = new Simulation({ ...script, engine });
  const nodes = nodesOf(script);
  const counterparts = new Map(nodes.map((node) => [node, node]));
  const notes = new Set<string>();
  let delayMs = 0;
  for (const action of script.actions) {
    original.advanceTo(action.atMs);
    other.advanceTo(Math.min(action.atMs + delayMs, scriptLimits.atMs));
    const { leader } = original;
    // With cut links, one engine may be unable to elect a leader. That is a result, and no matter of timing.
    const isConnected = nodes.every((node) => cutsOf(node, nodes, other) === '');
    if (leader !== undefined && script.hasTimeouts && isConnected) {
      const endMs = Math.min(other.nowMs + electionMsMax, action.atMs + delayMsMax, scriptLimits.atMs);
      while (other.leader === undefined && other.nowMs < endMs) other.advance();
      delayMs = other.nowMs - action.atMs;
    }
    if (leader !== undefined) {
      const note = matchLeaders(leader, counterparts, other);
      if (note !== undefined) notes.add(note);
    }
    original.act(action);
    other.act(renamed(action, counterparts));
  }
  if (delayMs > 0)
    notes.add(
      `Actions come up to ${(delayMs / 1000).toFixed(2)} s later, because they wait for an election.`,
    );
  return { script: { ...script, engine, actions: other.actions }, notes: [...notes] };
}

/** Lets the other run's leader stand for `leader`, if no cut link tells the two apart. Returns a note if they differ. */
function matchLeaders(
  leader: NodeId,
  counterparts: Map<NodeId, NodeId>,
  other: Simulation,
): string | undefined {
  const current = counterparts.get(leader) ?? leader;
  const wanted = other.leader;
  if (wanted === current) return undefined;
  const third = [...counterparts.keys()].filter((node) => node !== current && node !== wanted);
  if (wanted === undefined || cutsOf(current, third, other) !== cutsOf(wanted, third, other))
    return `Some actions meet other roles here, because ${current} does not lead at their time.`;
  for (const [node, counterpart] of counterparts) if (counterpart === wanted) counterparts.set(node, current);
  counterparts.set(leader, wanted);
  return `${wanted} leads here, so it gets the actions of ${leader}.`;
}

function cutsOf(node: NodeId, peers: readonly NodeId[], { actions }: Simulation): string {
  return peers.filter((peer) => isCutAfter(actions, node, peer)).join();
}

function renamed(action: Action, counterparts: ReadonlyMap<NodeId, NodeId>): Action {
  const node = counterparts.get(action.node) ?? action.node;
  return 'peer' in action
    ? { ...action, node, peer: counterparts.get(action.peer) ?? action.peer }
    : { ...action, node };
}
