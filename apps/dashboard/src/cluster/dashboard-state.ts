/**
 * State of the page, and the reducer that changes it. The reducer is pure: each action carries its time, so tests can
 * replay any sequence of actions.
 */

import { describeEvent, type Sentence } from '../events/describe-event.js';
import { type TimelineItem, withEvent } from '../events/timeline.js';
import { formatTerm } from '../formatting.js';
import {
  type ClusterView,
  type FeedEvent,
  type LogTail,
  leaderOf,
  type NodeView,
} from '../gateway/cluster-view.js';
import type { Diagnosis } from '../gateway/diagnosis.js';
import { type Sample, samplesMax } from '../gateway/samples.js';

/** State of the connection to the gateway. */
export type Link =
  /** No response has arrived yet. */
  | 'connecting'
  /** Polling and the event stream work. */
  | 'live'
  /** Only polling works. The timeline shows the changes that polling reveals. */
  | 'polling'
  /** The gateway does not respond. The page shows old data. */
  | 'lost';

/** A fault that this page requested and whose effect is not visible yet. */
export interface FaultRequest {
  readonly fault: 'kill' | 'restart';
  readonly requestedAtMs: number;
}

/** State of the page. */
export interface DashboardState {
  readonly cluster: ClusterView | undefined;
  /** Reason why the gateway does not respond; `undefined` while it responds. */
  readonly problem: string | undefined;
  /** Whether the event stream is open. */
  readonly streaming: boolean;
  readonly log: LogTail | undefined;
  readonly timeline: readonly TimelineItem[];
  /** `undefined` while the gateway returns no diagnosis. */
  readonly diagnosis: Diagnosis | undefined;
  readonly samples: readonly Sample[];
  /** Requested faults, by node. */
  readonly faultRequests: ReadonlyMap<string, FaultRequest>;
  /** For each node, the error of the last fault request. The next request clears it. */
  readonly faultErrors: ReadonlyMap<string, string>;
  /** Latest important change, for screen readers. */
  readonly announcement: string;
}

/** Actions of the reducer. */
export type DashboardAction =
  | { readonly type: 'clusterRead'; readonly view: ClusterView; readonly atMs: number }
  | { readonly type: 'clusterLost'; readonly problem: string }
  | { readonly type: 'logRead'; readonly tail: LogTail }
  | { readonly type: 'streamOpened' }
  | { readonly type: 'streamLost' }
  | {
      readonly type: 'eventArrived';
      readonly event: FeedEvent;
      readonly atMs: number;
      readonly count?: number;
    }
  | { readonly type: 'diagnosisRead'; readonly diagnosis: Diagnosis | undefined }
  | { readonly type: 'samplesRead'; readonly samples: readonly Sample[] }
  | { readonly type: 'faultRequested'; readonly node: string; readonly request: FaultRequest }
  | { readonly type: 'faultRefused'; readonly node: string; readonly problem: string };

/** State before the first response. */
export const initialState: DashboardState = {
  cluster: undefined,
  problem: undefined,
  streaming: false,
  log: undefined,
  timeline: [],
  diagnosis: undefined,
  samples: [],
  faultRequests: new Map(),
  faultErrors: new Map(),
  announcement: '',
};

/** Returns the state of the connection to the gateway. */
export function linkOf(state: DashboardState): Link {
  if (state.problem !== undefined) return 'lost';
  if (state.cluster === undefined) return 'connecting';
  return state.streaming ? 'live' : 'polling';
}

const faultTimeoutMs = 15_000;

/** Returns the state after an action. */
export function reduce(state: DashboardState, action: DashboardAction): DashboardState {
  switch (action.type) {
    case 'clusterRead':
      return readCluster(state, action.view, action.atMs);
    case 'clusterLost':
      return { ...state, problem: action.problem, diagnosis: undefined };
    case 'logRead':
      return { ...state, log: action.tail };
    case 'streamOpened':
      return { ...state, streaming: true };
    case 'streamLost':
      return { ...state, streaming: false };
    case 'eventArrived':
      return addEvent(state, action.event, action.atMs, action.count);
    case 'diagnosisRead':
      return { ...state, diagnosis: action.diagnosis };
    case 'samplesRead':
      return { ...state, samples: [...state.samples, ...action.samples].slice(-samplesMax) };
    case 'faultRequested':
      return {
        ...state,
        faultRequests: new Map(state.faultRequests).set(action.node, action.request),
        faultErrors: without(state.faultErrors, action.node),
      };
    case 'faultRefused':
      return {
        ...state,
        faultRequests: without(state.faultRequests, action.node),
        faultErrors: new Map(state.faultErrors).set(action.node, action.problem),
      };
  }
}

function readCluster(state: DashboardState, view: ClusterView, atMs: number): DashboardState {
  const before = state.cluster;
  const cluster = { ...view, nodes: view.nodes.map((node) => withLastStatus(node, before)) };
  // While the event stream is open, the gateway reports these changes itself.
  const changes = before === undefined || state.streaming ? [] : observedChanges(before, cluster);
  return {
    ...state,
    cluster,
    problem: undefined,
    timeline: changes.reduce(
      (items, { node, sentence }) => withEvent(items, node, atMs, sentence),
      state.timeline,
    ),
    faultRequests: pendingRequests(state.faultRequests, cluster, atMs),
    announcement: announce(state.announcement, before, cluster),
  };
}

// An unreachable node keeps its last known status, which the page marks as old.
function withLastStatus(node: NodeView, before: ClusterView | undefined): NodeView {
  if (node.reachable || node.status !== undefined) return node;
  const known = before?.nodes.find((other) => other.id === node.id);
  return known?.status === undefined ? node : { ...node, status: known.status };
}

interface ObservedChange {
  readonly node: string;
  readonly sentence: Sentence;
}

function observedChanges(before: ClusterView, after: ClusterView): readonly ObservedChange[] {
  const changes: ObservedChange[] = [];
  for (const node of after.nodes) {
    const known = before.nodes.find((other) => other.id === node.id);
    if (known === undefined || known.reachable === node.reachable) continue;
    const why = node.process?.state === 'stopped' ? (node.process.exit ?? node.problem) : node.problem;
    changes.push({ node: node.id, sentence: node.reachable ? reachableAgain : unreachable(why) });
  }
  const leader = leaderOf(after);
  if (leader !== undefined && !wasLeader(before, leader)) {
    const text = `becomes leader of ${formatTerm(after.engine, leader.status?.term)}`;
    changes.push({ node: leader.id, sentence: { topic: 'leadership', text, severity: 'notice' } });
  }
  return changes;
}

const reachableAgain: Sentence = { topic: 'nodes', text: 'is reachable again', severity: 'notice' };

function unreachable(why: string | undefined): Sentence {
  const text = why === undefined ? 'is unreachable' : `is unreachable: ${why}`;
  return { topic: 'nodes', text, severity: 'warning' };
}

function wasLeader(before: ClusterView, leader: NodeView): boolean {
  const previous = leaderOf(before);
  return previous?.id === leader.id && previous.status?.term === leader.status?.term;
}

// Removes requests whose effect is visible, and requests that have timed out without a visible effect.
function pendingRequests(
  faultRequests: DashboardState['faultRequests'],
  cluster: ClusterView,
  atMs: number,
): DashboardState['faultRequests'] {
  const pending = [...faultRequests].filter(([id, { fault, requestedAtMs }]) => {
    const node = cluster.nodes.find((other) => other.id === id);
    if (node === undefined || atMs - requestedAtMs > faultTimeoutMs) return false;
    return fault === 'kill' ? node.reachable : !node.reachable;
  });
  return pending.length === faultRequests.size ? faultRequests : new Map(pending);
}

function announce(last: string, before: ClusterView | undefined, after: ClusterView): string {
  const leader = leaderOf(after);
  const previous = before && leaderOf(before);
  const sentences: string[] = [];
  for (const node of after.nodes) {
    const known = before?.nodes.find((other) => other.id === node.id);
    if (known !== undefined && known.reachable !== node.reachable) {
      sentences.push(node.reachable ? `${node.id} is reachable again.` : `${node.id} is unreachable.`);
    }
  }
  if (leader === undefined && previous !== undefined) sentences.push('There is no leader.');
  if (leader !== undefined && (before === undefined || !wasLeader(before, leader))) {
    sentences.push(`${leader.id} is leader in ${formatTerm(after.engine, leader.status?.term)}.`);
  }
  return sentences.length === 0 ? last : sentences.join(' ');
}

function addEvent(state: DashboardState, event: FeedEvent, atMs: number, count = 1): DashboardState {
  const sentence = describeEvent(event, state.cluster?.engine);
  if (sentence === undefined) return state;
  const timeline = withEvent(
    state.timeline,
    sentence.about ?? event.node ?? 'gateway',
    event.timeMs ?? atMs,
    sentence,
    count,
  );
  return timeline === state.timeline ? state : { ...state, timeline };
}

function without<Value>(map: ReadonlyMap<string, Value>, key: string): ReadonlyMap<string, Value> {
  const rest = new Map(map);
  rest.delete(key);
  return rest;
}
