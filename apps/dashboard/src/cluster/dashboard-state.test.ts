import { describe, expect, it } from 'vitest';
import type { ClusterDocument, NodeViewDocument } from '../gateway/documents.js';
import {
  type DashboardAction,
  type DashboardState,
  initialState,
  linkOf,
  reduce,
} from './dashboard-state.js';

/** The fields of a cluster that the reducer reads. */
interface PolledCluster extends Pick<ClusterDocument, 'leader' | 'term'> {
  readonly nodes: readonly Pick<NodeViewDocument, 'id' | 'reachable'>[];
}

function cluster(leader: string | undefined, term: number, down?: string): PolledCluster {
  return { leader, term, nodes: ['n1', 'n2', 'n3'].map((id) => ({ id, reachable: id !== down })) };
}

function stateAfter(...actions: readonly DashboardAction[]): DashboardState {
  return actions.reduce(reduce, initialState);
}

function polled(view: PolledCluster): DashboardAction {
  return { type: 'clusterRead', view: view as ClusterDocument, samples: [] };
}

function texts(state: DashboardState): readonly string[] {
  return state.timeline.map(({ nodes, sentence }) => `${nodes.join('+')} ${sentence.text}`);
}

const healthy = cluster('n1', 4);
const leaderless = cluster(undefined, 4, 'n1');
const reelected = cluster('n2', 5, 'n1');

it.each([
  ['served', { program: 'node', keyValue: {} }],
  ['embedded', { program: 'library', keyValue: {} }],
  ['none', { program: 'library' }],
])('the kind of store stays "%s" while no node has opened its storage', (store, fields) => {
  const allWith = (status?: object) =>
    polled({ ...healthy, nodes: healthy.nodes.map((node) => ({ status, ...node })) });
  const running = allWith({ engine: {}, ...fields });
  expect(stateAfter(running, allWith({ program: fields.program, state: 'starting' })).store).toBe(store);
  expect(stateAfter(running, allWith(undefined)).store).toBe(store);
});

describe('state of the connection', () => {
  it('is connecting, polling, live with an event stream, or lost', () => {
    expect(linkOf(initialState)).toBe('connecting');
    expect(linkOf(stateAfter(polled(healthy)))).toBe('polling');
    expect(linkOf(stateAfter(polled(healthy), { type: 'streamOpened' }))).toBe('live');
    const lost = stateAfter(
      polled(healthy),
      { type: 'streamOpened' },
      { type: 'clusterLost', problem: 'gone' },
    );
    expect(linkOf(lost)).toBe('lost');
    expect(lost.cluster?.nodes).toHaveLength(3);
    expect(linkOf(reduce(lost, polled(healthy)))).toBe('live');
  });
});

describe('the announcement for screen readers', () => {
  it('names the leader, the loss of the leader and the next leader', () => {
    const first = stateAfter(polled(healthy));
    expect(first.announcement).toBe('n1 is leader in term 4.');
    const second = reduce(first, polled(leaderless));
    expect(second.announcement).toBe('n1 is unreachable. There is no leader.');
    expect(reduce(second, polled(reelected)).announcement).toBe('n2 is leader in term 5.');
  });

  it('does not change while the cluster does not change', () => {
    const first = stateAfter(polled(healthy));
    expect(reduce(first, polled(healthy)).announcement).toBe(first.announcement);
  });
});

describe('events', () => {
  function event(type: string, details: Readonly<Record<string, unknown>>, from = 'n2'): DashboardAction {
    return { type: 'eventArrived', event: { id: 1, node: from, timeMs: 50, event: { type, ...details } } };
  }

  it('are shown in the timeline under the node that they are about', () => {
    const state = stateAfter(
      event('voteAnswered', {
        candidate: 'n3',
        term: 5,
        preVote: false,
        granted: false,
        reason: 'its log is older',
      }),
      event('nodeUnhealthy', { peer: 'n1', reason: 'connect ECONNREFUSED' }, 'gateway'),
    );
    expect(texts(state)).toEqual([
      'n1 is unreachable from the gateway: connect ECONNREFUSED',
      'n2 refuses n3 a vote in term 5: its log is older',
    ]);
  });

  it('that occur with every write do not change the state', () => {
    const before = stateAfter(polled(healthy));
    expect(reduce(before, event('commitAdvanced', { from: 1, to: 2 }))).toBe(before);
  });
});
