import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { describeEvent } from './describe-event.js';

function textOf(
  type: string,
  details: Readonly<Record<string, unknown>> = {},
  node = 'n1',
): string | undefined {
  return describeEvent({ node, type, details })?.text;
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

  it('names the diverged node, which may not be the one that reports it', () => {
    expect(textOf('stateDiverged', { index: 47, differing: ['n2'] })).toBe(
      'reports a diverged state on n2 at index 47',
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
    expect(routine.filter((type) => describeEvent({ node: 'n1', type, details: {} }))).toEqual([]);
  });

  it('derives the text of an unknown event from its type, and shows failures as warnings', () => {
    const event = { id: 1, node: 'n1', timeMs: 0, type: 'diskStallDetected', details: { reason: '2 s' } };
    expect(describeEvent(event)).toMatchObject({
      text: 'disk stall detected: 2 s',
      topic: 'nodes',
      severity: 'info',
    });
    expect(describeEvent({ ...event, type: 'snapshotWriteFailed' })).toMatchObject({
      topic: 'snapshots',
      severity: 'warning',
    });
  });

  it('accepts any details', () => {
    const types = [
      'roleChanged',
      'voteAnswered',
      'appendRefused',
      'snapshotInstalled',
      'refusedByPeer',
      'nodeHealthy',
      '__proto__',
    ];
    fc.assert(
      fc.property(fc.constantFrom(...types), fc.dictionary(fc.string(), fc.jsonValue()), (type, details) => {
        expect(textOf(type, details)).not.toBe('');
      }),
    );
  });
});
