/**
 * The playground's lessons. Each stage of a lesson runs until its condition is true, so the lessons do not depend on
 * exact timing.
 */
import type { EngineKind, EngineStatus, NodeId } from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import type { Step } from '../../viewer/trace.js';
import { parseAction } from './script.js';
import { type Run, Simulation } from './simulation.js';

type Condition = (cluster: Simulation, elapsedMs: number) => boolean;

interface Stage {
  /** Actions, separated by spaces. */
  readonly act?: string;
  readonly until?: Condition;
  /** Caption shown at the end of the stage. If there is none, the lesson continues without stopping. */
  readonly say?: string;
}

/** A guided run. */
export interface Lesson {
  readonly id: string;
  readonly title: string;
  readonly engines: readonly [EngineKind, ...EngineKind[]];
  readonly nodeCount: number;
  readonly hasTimeouts: boolean;
  readonly stages: readonly Stage[];
}

/** A caption of a lesson, and the step that it describes. */
export interface Caption {
  readonly text: string;
  readonly step: Step;
}

const stageMsMax = 5000;

const all =
  (nodes: string, holds: (status: EngineStatus) => boolean): Condition =>
  (cluster) =>
    nodes.split(' ').every((node) => holds(cluster.status(node)));
const leads = (node: NodeId) => all(node, ({ role }) => role === 'leader');
const isRefused =
  (node: NodeId): Condition =>
  ({ steps }) =>
    steps.at(-1)?.received.some(({ message }) => message.type === 'nack' && message.to === node) === true;
const commit = (nodes: string, index: number) => all(nodes, ({ commitIndex }) => commitIndex >= index);
const notes =
  (text: string): Condition =>
  ({ steps }) =>
    steps.at(-1)?.notes.some((note) => note.startsWith(text)) === true;
const votes =
  (granted: boolean, preVote: boolean): Condition =>
  ({ steps }) =>
    steps
      .at(-1)
      ?.events.some(
        (event) => event.type === 'voteAnswered' && event.granted === granted && event.preVote === preVote,
      ) === true;
const caughtUp =
  (node: NodeId, leader: NodeId): Condition =>
  (cluster) =>
    cluster.status(node).commitIndex === cluster.status(leader).lastIndex;
// After hearing from a leader, a node refuses all votes until one election timeout has passed.
const timeoutPassed: Condition = (_, elapsedMs) => elapsedMs > 1200;

const election: Lesson = {
  id: 'election',
  title: 'An election',
  engines: ['raft', 'paxos'],
  nodeCount: 3,
  hasTimeouts: false,
  stages: [
    { say: 'Three nodes have started. They need a leader, which decides the order of all writes.' },
    {
      act: 'campaign-n1',
      say: 'A node that hears from no leader starts an election. n1 is first, and asks whether it could win.',
    },
    {
      until: all('n1', ({ role }) => role === 'candidate'),
      say: 'It could, so n1 asks for votes, with a number that is higher than any before: a term in Raft, a ballot in Paxos.',
    },
    {
      until: votes(true, false),
      say: 'Another node agrees. It stores that on its disk, and refuses lower numbers from now on.',
    },
    { until: leads('n1'), say: 'Together with n1 itself, that is two of three nodes: a majority. n1 leads.' },
    {
      until: all('n2 n3', ({ leader }) => leader === 'n1'),
      say: 'n2 and n3 follow n1. As long as its heartbeats arrive, they start no election.',
    },
  ],
};

const write: Lesson = {
  id: 'write',
  title: 'A write',
  engines: ['raft', 'paxos'],
  nodeCount: 3,
  hasTimeouts: false,
  stages: [
    { act: 'campaign-n1', until: timeoutPassed, say: 'n1 is the leader. No value has been written yet.' },
    {
      act: 'write-n1',
      say: 'A client asks n1 to write v1. n1 adds it to its log and sends it to the others, but does not answer yet.',
    },
    {
      until: (cluster) =>
        ['n2', 'n3'].some((id) => cluster.status(id).lastIndex === cluster.status('n1').lastIndex),
      say: 'A follower stores v1 on its disk, and then acknowledges it.',
    },
    {
      until: notes('confirms'),
      say: 'n1 now knows that a majority has v1, so the write is committed: it survives the loss of any one node. n1 answers the client.',
    },
    {
      until: (cluster) => commit('n2 n3', cluster.status('n1').commitIndex)(cluster, 0),
      say: 'The followers learn that v1 is committed, and apply it too. All three nodes hold the same value.',
    },
  ],
};

const figure8: Lesson = {
  id: 'figure-8',
  title: 'Figure 8 of the Raft paper',
  engines: ['raft'],
  nodeCount: 5,
  hasTimeouts: false,
  stages: [
    {
      act: 'campaign-n1',
      until: commit('n1 n2 n3 n4 n5', 1),
      say: 'All five nodes have committed index 1; this lesson shows that a majority is not always enough to commit an entry.',
    },
    { act: 'cut-n1-n3 cut-n1-n4 cut-n1-n5', until: all('n1', ({ role }) => role === 'follower') },
    { act: 'heal-n1-n3 heal-n1-n4 heal-n1-n5 campaign-n1', until: leads('n1') },
    {
      act: 'drop-n1-n3 drop-n1-n4 drop-n1-n5',
      until: all('n2', ({ lastIndex }) => lastIndex === 2),
      say: '(a) n1 is elected again in term 2, and its new entry at index 2 reaches only n2.',
    },
    { act: 'crash-n1', until: timeoutPassed },
    {
      act: 'campaign-n5',
      until: leads('n5'),
      say: '(b) n1 crashes; n3 and n4 elect n5 in term 3, and n5 stores a different entry at index 2.',
    },
    {
      act: 'drop-n5-n1 drop-n5-n2 drop-n5-n3 drop-n5-n4 crash-n5 restart-n1 campaign-n1',
      until: timeoutPassed,
    },
    {
      act: 'campaign-n1',
      until: leads('n1'),
      say: 'n5 crashes before it has replicated that entry, and n1 returns and wins term 4.',
    },
    {
      act: 'cut-n1-n4',
      until: all('n1', ({ peers }) => peers.filter(({ matchIndex }) => matchIndex >= 2).length === 2),
      say: '(c) n1 knows that three of five nodes have the entry of term 2, but does not commit it, because it is from an earlier term.',
    },
    { act: 'drop-n1-n3 crash-n1 heal-n1-n4', until: timeoutPassed },
    { act: 'restart-n5 campaign-n5', until: timeoutPassed },
    {
      act: 'campaign-n5',
      until: leads('n5'),
      say: 'n1 crashes again, and n5 wins term 5, because its log ends with a higher term than those of n3 and n4.',
    },
    {
      act: 'restart-n1',
      until: commit('n1 n2 n3 n4 n5', 3),
      say: '(d) n5 overwrites the entry of term 2 on every node, which is safe only because n1 never committed it (Raft §5.4.2).',
    },
  ],
};

const duellingProposers: Lesson = {
  id: 'duelling-proposers',
  title: 'Duelling proposers',
  engines: ['paxos'],
  nodeCount: 3,
  hasTimeouts: false,
  stages: [
    { act: 'cut-n1-n3', say: 'n1 and n3 cannot reach each other, so each of them needs n2 for a majority.' },
    { act: 'campaign-n1', until: leads('n1') },
    {
      act: 'write-n1 delay-n1-n2',
      say: 'n1 gets the promise of n2 and proposes v1, but its accept request is slow.',
    },
    { act: 'campaign-n3', until: leads('n3') },
    {
      act: 'write-n3 cut-n3-n2',
      say: 'Meanwhile n2 promises a higher ballot to n3, which proposes v2 for the same slot just as its link fails.',
    },
    {
      until: isRefused('n1'),
      say: 'n2 keeps its newer promise and refuses the ballot of n1, so v1 is not chosen.',
    },
    { until: votes(true, false) },
    { until: leads('n1') },
    {
      act: 'cut-n1-n2 heal-n2-n3',
      until: isRefused('n3'),
      say: 'n1 prepares an even higher ballot and loses its link in turn, and now n2 refuses n3: this could go on forever (Paxos Made Simple §2.4).',
    },
    {
      until: caughtUp('n2', 'n3'),
      say: 'n3 raises its ballot too, and this time completes both phases without interruption: v2 is chosen.',
    },
    { act: 'heal-n1-n2', until: all('n1', ({ role }) => role === 'follower') },
    {
      act: 'campaign-n1',
      until: votes(false, true),
      say: 'n1 steps down and asks whether it could win again, but in Synod a node says no while it hears from a leader.',
    },
    {
      act: 'heal-n1-n3',
      until: commit('n1', 1),
      say: 'n1 replaces v1 with v2: the duel delayed the decision, but only one value was chosen.',
    },
  ],
};

const partialPartition: Lesson = {
  id: 'partial-partition',
  title: 'Partial partition',
  engines: ['raft', 'paxos'],
  nodeCount: 3,
  hasTimeouts: true,
  stages: [
    {
      act: 'campaign-n1',
      until: all('n2 n3', ({ leader }) => leader === 'n1'),
      say: 'n1 is the leader, and n2 and n3 follow it.',
    },
    { act: 'cut-n1-n3', say: 'The link between n1 and n3 fails, but both still reach n2.' },
    {
      until: all('n3', ({ role }) => role === 'pre-candidate'),
      say: 'n3 gets no more heartbeats, so it asks whether it could win an election.',
    },
    {
      until: votes(false, true),
      say: 'n2 says no, because it still hears from n1; otherwise n1 and n3 could depose each other again and again.',
    },
    {
      act: 'write-n1',
      until: notes('confirms'),
      say: 'n1 and n2 are a majority, so the write of v1 commits.',
    },
    {
      act: 'heal-n1-n3',
      until: caughtUp('n3', 'n1'),
      say: 'The link returns and n3 catches up, without any change of leader.',
    },
  ],
};

const staleRead: Lesson = {
  id: 'stale-read',
  title: 'Stale read prevented',
  engines: ['raft', 'paxos'],
  nodeCount: 3,
  hasTimeouts: false,
  stages: [
    { act: 'campaign-n1', until: leads('n1') },
    {
      act: 'write-n1',
      until: caughtUp('n2', 'n1'),
      say: 'n1 is the leader, and has committed the value v1.',
    },
    {
      act: 'cut-n1-n2 cut-n1-n3 pause-n1',
      say: 'n1 loses both links and is paused, as during the migration of a virtual machine.',
    },
    { until: timeoutPassed },
    { act: 'campaign-n2', until: leads('n2') },
    {
      act: 'write-n2',
      until: notes('confirms'),
      say: 'The other two elect n2, which commits v2 and confirms that to its client.',
    },
    { act: 'resume-n1', say: 'n1 resumes and still acts as a leader, but its value v1 is now stale.' },
    {
      act: 'read-n1',
      say: 'A client reads from n1, which first sends heartbeats to check that a majority still follows it.',
    },
    {
      until: notes('refuses a read'),
      say: 'No node responds, so n1 steps down and refuses the read instead of returning v1.',
    },
    { act: 'heal-n1-n2 heal-n1-n3', until: all('n1', ({ leader }) => leader === 'n2') },
    {
      act: 'read-n1',
      until: notes('answers a read'),
      say: 'The links return and the client retries: n1 catches up with n2 and answers v2.',
    },
  ],
};

/** All lessons, the easiest first. */
export const lessons: readonly Lesson[] = [
  election,
  write,
  partialPartition,
  staleRead,
  duellingProposers,
  figure8,
];

/** Runs a lesson on the preferred engine if the lesson supports it, and otherwise on the lesson's first engine. */
export function runLesson(
  lesson: Lesson,
  preferred: EngineKind,
): Run & { readonly captions: readonly Caption[] } {
  const { engines, nodeCount, hasTimeouts } = lesson;
  const setup = {
    engine: engines.includes(preferred) ? preferred : engines[0],
    nodeCount,
    hasTimeouts,
    seed: 1,
  };
  const cluster = new Simulation(setup);
  const captions: Caption[] = [];
  for (const [index, { act, until, say }] of lesson.stages.entries()) {
    for (const action of act?.split(' ') ?? []) cluster.act(parseAction(action, setup));
    for (let elapsedMs = 0; until?.(cluster, elapsedMs) === false; elapsedMs++) {
      invariant(elapsedMs < stageMsMax, `stage ${index + 1} of the lesson ${lesson.id} ends`);
      cluster.advance();
    }
    const step = cluster.steps.at(-1);
    if (say !== undefined && step !== undefined) captions.push({ text: say, step });
  }
  return { captions, ...cluster.finish() };
}
