/**
 * State of the page, and the reducer that changes it. The reducer is pure, so tests can replay any sequence of
 * actions.
 */

import { describeEvent } from '../events/describe-event.js';
import { type TimelineItem, withEvent } from '../events/timeline.js';
import { formatTerm } from '../formatting.js';
import { engineOf, type StoreKind, storeOf } from '../gateway/cluster-view.js';
import type {
  ClusterDocument,
  EventDocument,
  ExplainDocument,
  SampleDocument,
} from '../gateway/documents.js';

/** State of the connection to the gateway. */
export type Link =
  /** No response has arrived yet. */
  | 'connecting'
  /** Polling and the event stream work. */
  | 'live'
  /** Only polling works, so events are missing. */
  | 'polling'
  /** The gateway does not respond. The page shows old data. */
  | 'lost';

/** State of the page. */
export interface DashboardState {
  readonly cluster: ClusterDocument | undefined;
  /**
   * Whether and how the nodes provide a key-value store. The last known value is kept while all nodes restart, so that
   * the store's panels stay mounted and keep their state.
   */
  readonly store: StoreKind;
  /** Reason why the gateway does not respond; `undefined` while it responds. */
  readonly problem: string | undefined;
  /** Whether the event stream is open. */
  readonly streaming: boolean;
  readonly timeline: readonly TimelineItem[];
  /** `undefined` while the gateway returns no diagnosis. */
  readonly diagnosis: ExplainDocument | undefined;
  readonly samples: readonly SampleDocument[];
  /** Latest important change, for screen readers. */
  readonly announcement: string;
}

/** The responses of one poll. */
interface Poll {
  readonly view: ClusterDocument;
  readonly diagnosis?: ExplainDocument | undefined;
  /** The chart samples that the gateway has taken since the previous poll. */
  readonly samples: readonly SampleDocument[];
}

/** Actions of the reducer. */
export type DashboardAction =
  | ({ readonly type: 'clusterRead' } & Poll)
  | { readonly type: 'clusterLost'; readonly problem: string }
  | { readonly type: 'streamOpened' }
  | { readonly type: 'streamLost' }
  | {
      readonly type: 'eventArrived';
      readonly event: EventDocument;
      readonly count?: number;
      readonly first?: EventDocument;
    };

/** State before the first response. */
export const initialState: DashboardState = {
  cluster: undefined,
  store: 'none',
  problem: undefined,
  streaming: false,
  timeline: [],
  diagnosis: undefined,
  samples: [],
  announcement: '',
};

/** Returns the state of the connection to the gateway. */
export function linkOf(state: DashboardState): Link {
  if (state.problem !== undefined) return 'lost';
  if (state.cluster === undefined) return 'connecting';
  return state.streaming ? 'live' : 'polling';
}

/** Number of samples that the gateway and the page keep. */
export const samplesMax = 300;

/** Returns the state after an action. */
export function reduce(state: DashboardState, action: DashboardAction): DashboardState {
  switch (action.type) {
    case 'clusterRead':
      return readCluster(state, action);
    case 'clusterLost':
      return { ...state, problem: action.problem, diagnosis: undefined };
    case 'streamOpened':
      return { ...state, streaming: true };
    case 'streamLost':
      return { ...state, streaming: false };
    case 'eventArrived':
      return addEvent(state, action.event, action.count, action.first);
  }
}

function readCluster(state: DashboardState, { view, diagnosis, samples }: Poll): DashboardState {
  return {
    ...state,
    cluster: view,
    store: storeOf(view) ?? state.store,
    problem: undefined,
    diagnosis,
    samples: [...state.samples, ...samples].slice(-samplesMax),
    announcement: announce(state.announcement, state.cluster, view),
  };
}

function announce(last: string, before: ClusterDocument | undefined, after: ClusterDocument): string {
  const { leader, term } = after;
  const sentences: string[] = [];
  for (const node of after.nodes) {
    const known = before?.nodes.find((other) => other.id === node.id);
    if (known !== undefined && known.reachable !== node.reachable) {
      sentences.push(node.reachable ? `${node.id} is reachable again.` : `${node.id} is unreachable.`);
    }
  }
  if (leader === undefined && before?.leader !== undefined) sentences.push('There is no leader.');
  if (leader !== undefined && (leader !== before?.leader || term !== before.term))
    sentences.push(`${leader} is leader in ${formatTerm(engineOf(after), term)}.`);
  return sentences.length === 0 ? last : sentences.join(' ');
}

function addEvent(state: DashboardState, event: EventDocument, count = 1, first = event): DashboardState {
  const sentence = describeEvent(event, state.cluster && engineOf(state.cluster));
  if (sentence === undefined) return state;
  const timeline = withEvent(
    state.timeline,
    sentence.about ?? event.node,
    event.gatewayTimeMs ?? event.timeMs,
    sentence,
    count,
    first.gatewayTimeMs ?? first.timeMs,
  );
  return timeline === state.timeline ? state : { ...state, timeline };
}
