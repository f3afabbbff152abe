/** Descriptions of the Multi-Paxos messages whose meaning depends on a special value. */
import { expect, it } from 'vitest';
import { describePaxosMessage } from './describe-message.js';

const common = { from: 'n1', to: 'n2', ballot: 1025, slot: 1 };

it('describes a prepare for slot 0 as a request to wait', () => {
  const prepare = { ...common, type: 'prepare', transferBallot: 0 } as const;
  expect(describePaxosMessage(prepare)).toContain('for all slots from 1');
  expect(describePaxosMessage({ ...prepare, slot: 0 })).toContain('request to wait');
});

it('tells a promise without votes from one whose votes are in transit', () => {
  const promise = { ...common, type: 'promise', first: 1, decided: 0, votes: [] } as const;
  expect(describePaxosMessage({ ...promise, next: undefined })).toContain('votes: none');
  expect(describePaxosMessage({ ...promise, next: 1 })).toContain('votes: sent earlier');
});
