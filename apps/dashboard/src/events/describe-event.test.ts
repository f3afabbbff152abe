import { describe, expect, it } from 'vitest';
import { describeEvent } from './describe-event.js';

function textOf(
  type: string,
  details: Readonly<Record<string, unknown>> = {},
  node = 'n1',
): string | undefined {
  return describeEvent({ node, event: { type, ...details } })?.text;
}

describe('describeEvent', () => {
  it('names the leader, the term and the reason', () => {
    expect(
      textOf('roleChanged', { from: 'candidate', to: 'leader', term: 5, reason: 'has 2 of 3 votes' }),
    ).toBe('becomes leader of term 5: has 2 of 3 votes');
    expect(
      textOf('roleChanged', { from: 'leader', to: 'follower', term: 6, reason: 'n2 has a newer term' }),
    ).toBe('steps down in term 6: n2 has a newer term');
    expect(textOf('leaderChanged', { leader: 'n2', term: 5 })).toBe('follows n2 in term 5');
    expect(textOf('leaderChanged', { term: 5 })).toBe('has no leader in term 5');
  });

  it('formats the ballots in a reason', () => {
    const event = { type: 'termChanged', to: 1025, reason: 'n1 leads ballot 1025' };
    expect(describeEvent({ node: 'n2', event }, 'paxos')?.text).toBe(
      'moves to ballot 1.1: n1 leads ballot 1.1',
    );
  });

  it('distinguishes votes from pre-votes, and gives the reason of a refusal', () => {
    expect(
      textOf('voteAnswered', {
        candidate: 'n2',
        term: 5,
        preVote: true,
        granted: false,
        reason: 'n3 is leader',
      }),
    ).toBe('refuses n2 a pre-vote in term 5: n3 is leader');
    expect(textOf('voteAnswered', { candidate: 'n2', term: 5, preVote: false, granted: true })).toBe(
      'votes for n2 in term 5',
    );
  });

  it('gives the last index of a snapshot', () => {
    expect(textOf('snapshotInstalled', { at: { index: 100, term: 3 }, from: 'n2' })).toBe(
      'installs a snapshot through index 100 from n2',
    );
    expect(textOf('snapshotSendEnded', { peer: 'n3', delivered: false, reason: 'connection lost' })).toBe(
      'could not send its snapshot to n3: connection lost',
    );
  });

  it('ignores events that occur with every write', () => {
    const routine = ['entriesAppended', 'commitAdvanced', 'readConfirmed', 'saved', 'applied'];
    expect(routine.filter((type) => describeEvent({ node: 'n1', event: { type } }))).toEqual([]);
  });

  it("shows the line of the node's log for any other event, and nothing without a line", () => {
    const event = { type: 'snapshotFailed', line: { level: 'warn', message: 'the log grows' } };
    expect(describeEvent({ node: 'n1', event })).toEqual({
      text: 'reports: the log grows',
      pluralText: 'report: the log grows',
      topic: 'snapshots',
      severity: 'warning',
    });
    expect([textOf('segmentCreated'), textOf('__proto__')]).toEqual([undefined, undefined]);
  });
});
