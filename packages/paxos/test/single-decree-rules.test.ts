/** The safety rules of single-decree Paxos (Paxos Made Simple §2), one message at a time. */
import { createMembership, type NodeId, type Term } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { ballotOf } from '../src/ballot.js';
import { type SingleDecreeInput, type SingleDecreeMessage, SingleDecreePaxos } from '../src/index.js';

const options = { id: 'n1', members: ['n1', 'n2', 'n3', 'n4', 'n5'] };
const toN1 = { from: 'n2', to: 'n1' } as const;
const low = ballotOf(1, 2);
const high = ballotOf(2, 2);
const highest = ballotOf(9, 2);
const value = Uint8Array.of(7);

/** The node `n1` of five voters. Its saves are durable at once. */
class LoneVoter {
  node = new SingleDecreePaxos(options);
  #record: Uint8Array | undefined;

  /** Passes an input to the node, and returns the messages that it sends. */
  step(input: SingleDecreeInput): SingleDecreeMessage[] {
    const { node } = this;
    const sent: SingleDecreeMessage[] = [];
    node.step(input);
    for (let effects = node.takeEffects(); effects !== undefined; effects = node.takeEffects()) {
      sent.push(...effects.send);
      if (effects.save === undefined) continue;
      this.#record = effects.save.record;
      node.step({ type: 'saved', sequence: effects.save.sequence });
    }
    return sent;
  }

  receive(message: SingleDecreeMessage): SingleDecreeMessage[] {
    return this.step({ type: 'receive', message });
  }

  /** Starts a ballot, and returns it. */
  begin(input: SingleDecreeInput = { type: 'propose', value }): Term {
    this.step(input);
    return this.node.status().ballot;
  }

  receivePromises(ballot: Term, ...voters: NodeId[]): void {
    for (const from of voters) this.receive({ from, to: 'n1', type: 'promise', ballot, vote: undefined });
  }

  receiveVotes(ballot: Term, ...voters: NodeId[]): void {
    for (const from of voters) this.receive({ from, to: 'n1', type: 'accepted', ballot });
  }

  restart(): void {
    this.node = new SingleDecreePaxos({ ...options, recovered: this.#record });
  }
}

describe('a single-decree acceptor', () => {
  it.each<SingleDecreeMessage>([
    { ...toN1, type: 'prepare', ballot: high },
    { ...toN1, type: 'accept', ballot: high, value },
  ])('refuses lower ballots after $type and a restart', (message) => {
    const n1 = new LoneVoter();
    n1.receive(message);
    n1.restart();
    expect(n1.receive({ ...toN1, type: 'prepare', ballot: low })).toMatchObject([{ type: 'refused' }]);
    expect(n1.receive({ ...toN1, type: 'accept', ballot: low, value })).toMatchObject([{ type: 'refused' }]);
  });

  it('reports its vote for its own proposal after a restart', () => {
    const n1 = new LoneVoter();
    const ballot = n1.begin();
    n1.receivePromises(ballot, 'n2', 'n3');
    n1.restart();
    expect(n1.receive({ ...toN1, type: 'prepare', ballot: high })).toMatchObject([
      { vote: { ballot, value } },
    ]);
  });

  it('reports its latest vote', () => {
    const n1 = new LoneVoter();
    for (const ballot of [low, high]) n1.receive({ ...toN1, type: 'accept', ballot, value });
    expect(n1.receive({ ...toN1, type: 'prepare', ballot: highest })).toMatchObject([
      { vote: { ballot: high } },
    ]);
  });

  it.each<SingleDecreeMessage>([
    { ...toN1, type: 'prepare', ballot: ballotOf(1, 3) },
    { ...toN1, type: 'accept', ballot: ballotOf(1, 3), value },
  ])('ignores $type in a ballot that does not belong to the sender', (message) => {
    expect(new LoneVoter().receive(message)).toEqual([]);
  });

  it('takes no decision from a node that is not a member', () => {
    const n1 = new LoneVoter();
    n1.receive({ from: 'n9', to: 'n1', type: 'decided', value });
    expect(n1.node.status().decided).toBeUndefined();
  });

  it('answers no repeated or outdated request while its promise is being saved', () => {
    const node = new SingleDecreePaxos(options);
    for (const ballot of [high, high, low]) {
      node.step({ type: 'receive', message: { ...toN1, type: 'prepare', ballot } });
      expect(node.takeEffects()?.send ?? []).toEqual([]);
    }
    expect(() => node.step({ type: 'saved', sequence: 2 })).toThrow('save 2 must be pending');
  });

  it('answers each request only after the save that contains it', () => {
    const node = new SingleDecreePaxos(options);
    node.step({ type: 'receive', message: { ...toN1, type: 'prepare', ballot: low } });
    expect(node.takeEffects()?.send).toEqual([]);
    node.step({ type: 'receive', message: { ...toN1, type: 'accept', ballot: low, value } });
    expect(node.takeEffects()).toBeUndefined();
    node.step({ type: 'saved', sequence: 1 });
    expect(node.takeEffects()?.send).toMatchObject([{ type: 'promise' }]);
  });
});

describe('a single-decree proposer', () => {
  it('sends no request and counts no answer of its own before the save', () => {
    const node = new SingleDecreePaxos({ id: 'n1', members: ['n1', 'n2'] });
    node.step({ type: 'propose', value });
    const { ballot } = node.status();
    node.step({ type: 'receive', message: { ...toN1, type: 'promise', ballot, vote: undefined } });
    expect(node.takeEffects()?.send).toEqual([]);
    node.step({ type: 'saved', sequence: 1 });
    node.step({ type: 'receive', message: { ...toN1, type: 'accepted', ballot } });
    expect(node.takeEffects()?.outcomes).toEqual([]);
    node.step({ type: 'saved', sequence: 2 });
    expect(node.status().decided).toEqual(value);
  });

  it('does not reuse its ballot after a restart', () => {
    const n1 = new LoneVoter();
    const first = n1.begin();
    n1.restart();
    expect(n1.begin()).toBeGreaterThan(first);
  });

  it.each([
    [low, high],
    [high, low],
  ])('proposes once, with the value of the higher of the votes %i and %i', (first, second) => {
    const n1 = new LoneVoter();
    n1.receive({ ...toN1, type: 'prepare', ballot: highest });
    const ballot = n1.begin();
    const report = (from: NodeId, voted: Term) => {
      const vote = { ballot: voted, value: Uint8Array.of(voted === high ? 1 : 0) };
      return n1.receive({ from, to: 'n1', type: 'promise', ballot, vote });
    };
    expect(report('n2', first)).toEqual([]);
    expect(report('n3', second)[0]).toMatchObject({ type: 'accept', value: Uint8Array.of(1) });
    expect(report('n4', highest)).toEqual([]);
  });

  it('shares no ballot with another member', () => {
    const node = new SingleDecreePaxos({ ...options, id: 'n2' });
    node.step({ type: 'propose', value });
    expect(node.status().ballot).not.toBe(new LoneVoter().begin());
  });

  it('adopts the value of its own vote, and repeats its request with that value', () => {
    const n1 = new LoneVoter();
    n1.node = new SingleDecreePaxos({ ...options, resendTicks: 1 });
    const voted = Uint8Array.of(1);
    n1.receive({ ...toN1, type: 'accept', ballot: low, value: voted });
    n1.receivePromises(n1.begin(), 'n3', 'n4');
    expect(n1.step({ type: 'tick' })[0]).toMatchObject({ type: 'accept', value: voted });
  });

  it('needs the configured quorum of each phase', () => {
    const n1 = new LoneVoter();
    n1.node = new SingleDecreePaxos({ ...options, quorums: { type: 'sizes', phase1: 2, phase2: 4 } });
    const ballot = n1.begin();
    n1.receivePromises(ballot, 'n2');
    n1.receiveVotes(ballot, 'n2', 'n3');
    expect(n1.node.status()).toMatchObject({ phase: 'accept', decided: undefined });
  });

  it('counts no promise of a member without a vote', () => {
    const n1 = new LoneVoter();
    const members = [
      ...createMembership(['n1', 'n2']).members,
      { id: 'n3', ordinal: 3, role: 'learner' } as const,
    ];
    n1.node = new SingleDecreePaxos({ id: 'n1', membership: { members, outgoingVoters: [] } });
    n1.receivePromises(n1.begin(), 'n3');
    expect(n1.node.status().phase).toBe('prepare');
  });

  it('counts no promise that reports a vote in a higher ballot', () => {
    const n1 = new LoneVoter();
    const ballot = n1.begin();
    n1.receivePromises(ballot, 'n3');
    expect(n1.receive({ ...toN1, type: 'promise', ballot, vote: { ballot: high, value } })).toEqual([]);
  });

  it('counts no promise or vote of its earlier ballot', () => {
    const n1 = new LoneVoter();
    const first = n1.begin();
    n1.receivePromises(first, 'n2', 'n3');
    n1.receiveVotes(first, 'n2');
    const second = n1.begin({ type: 'retry' });
    n1.receivePromises(first, 'n4', 'n5');
    expect(n1.node.status().phase).toBe('prepare');
    n1.receivePromises(second, 'n4', 'n5');
    n1.receiveVotes(first, 'n3');
    n1.receiveVotes(second, 'n4');
    expect(n1.node.status().decided).toBeUndefined();
    n1.receiveVotes(second, 'n5');
    expect(n1.node.status().decided).toEqual(value);
  });

  it('does not count itself after it has promised a higher ballot', () => {
    const n1 = new LoneVoter();
    const ballot = n1.begin();
    n1.receive({ ...toN1, type: 'prepare', ballot: high });
    n1.receivePromises(ballot, 'n3', 'n4');
    n1.receiveVotes(ballot, 'n3', 'n4');
    expect(n1.node.status()).toMatchObject({ phase: 'accept', decided: undefined });
  });
});
