import { ByteReader, type NodeId, type Transport } from '@synod/core';
import { MemoryNetwork } from '@synod/core/memory';
import { describe, expect, it, vi } from 'vitest';
import { type HostMessage, readHostMessages } from './host-payload.js';
import { PeerIdentities } from './peer-identities.js';

const founders = ['n1', 'n2'];

function identitiesOver(transport: Transport) {
  const refused: string[] = [];
  const matched: NodeId[] = [];
  const identities = new PeerIdentities({
    id: 'n1',
    process: 1,
    transport,
    founders,
    voters: () => ({ ids: founders, index: 0 }),
    introduced: () => undefined,
    matched: (peer) => matched.push(peer),
    refused: ({ refusal }) => refused.push(refusal.reason),
  });
  const hello = (process: number, version = 1) => {
    identities.peerDown('n2');
    identities.peerUp('n2');
    identities.receive('n2', { type: 'node', version, process, founders, voters: founders, index: 0 });
    identities.receive('n2', { type: 'groups', settings: { engine: 'raft' }, groups: [0] });
  };
  return { identities, hello, refused, matched };
}

const identities = (transport: Transport = new MemoryNetwork().transport('n1')) => identitiesOver(transport);

describe('peer identities', () => {
  it('are exchanged for any number of groups, in payloads of at most payloadBytesMax', () => {
    const payloadBytesMax = 1000;
    const heard: number[] = [];
    const transport = new MemoryNetwork().transport('n1');
    const send: typeof transport.send = (_to, payload) => {
      expect(payload.length).toBeLessThanOrEqual(payloadBytesMax);
      for (const message of readHostMessages(new ByteReader(payload.subarray(1))))
        if (message.type === 'groups') heard.push(...message.groups);
      return true;
    };
    const { identities } = identitiesOver(Object.assign(transport, { send, payloadBytesMax }));
    const settings = { engine: 'raft', 'stateMachine.valueBytesMax': '1000000' };
    const groups = Array.from({ length: 2000 }, (_, at) => at * 1_000_000);
    for (const group of groups) identities.opened(group, settings);
    identities.peerUp('n2');
    expect(heard).toEqual(groups);
  });

  it('let payloads of a group pass only while its settings are known to be equal', () => {
    const { identities: peers, hello, matched } = identities();
    peers.opened(0, { engine: 'raft' });
    expect(peers.accepts('n2', 0)).toBe(false);
    hello(7);
    expect(matched).toEqual(['n2']);
    expect(peers.accepts('n2', 0)).toBe(true);
    expect(peers.accepts('n2', 1)).toBe(false);
    peers.receive('n2', { type: 'groups', settings: { engine: 'paxos' }, groups: [0] });
    expect(peers.accepts('n2', 0)).toBe(false);
    expect(peers.mismatches.map(({ refusal }) => refusal.reason)).toEqual([
      expect.stringMatching(/^engine is raft on n1 and paxos on n2: these must be equal/),
    ]);
  });

  it('distinguish a restart from two processes on copies of one directory', () => {
    const { identities: peers, hello, refused } = identities();
    peers.opened(0, { engine: 'raft' });
    for (const process of [7, 7, 8, 9]) hello(process);
    expect(refused).toEqual([]);
    // A single late hello from the earlier process is tolerated.
    hello(8);
    expect(peers.accepts('n2', 0)).toBe(false);
    hello(9);
    expect(peers.accepts('n2', 0)).toBe(true);
    hello(8);
    hello(9);
    expect(peers.accepts('n2', 0)).toBe(false);
    expect(refused.at(-1)).toMatch(/two processes run with the id n2/);
    hello(10);
    expect(peers.accepts('n2', 0)).toBe(true);
  });

  it('notify both processes that run on copies of one directory', () => {
    const transport = new MemoryNetwork().transport('n1');
    const messages: HostMessage[] = [];
    vi.spyOn(transport, 'send').mockImplementation((_to, payload) => {
      messages.push(...readHostMessages(new ByteReader(payload.subarray(1))));
      return true;
    });
    const { identities: peers, hello } = identities(transport);
    peers.opened(0, { engine: 'raft' });
    for (const process of [7, 8, 7, 8]) hello(process);
    expect(messages.some(({ type }) => type === 'copied')).toBe(false);
    hello(7);
    expect(messages.at(-1)).toEqual({ type: 'copied' });
    const copy = identities();
    copy.hello(1);
    copy.identities.receive('n2', { type: 'copied' });
    expect(copy.identities.mismatches.map(({ refusal }) => refusal.reason)).toEqual([
      expect.stringMatching(/^two processes run with the id n1/),
    ]);
  });

  it('refuse a node with another protocol version', () => {
    const { identities: peers, hello } = identities();
    peers.opened(0, { engine: 'raft' });
    hello(7, 2);
    expect(peers.accepts('n2', 0)).toBe(false);
  });
});
