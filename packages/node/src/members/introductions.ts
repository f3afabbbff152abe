/**
 * Reconnects a member that was away while other members joined or moved. Their addresses are in the log, but only a
 * leader sends the log, and the member may know no node that still exists. The others know where it is, though. So each
 * node sends its own address to the members that it is not connected to, and a node without a leader connects to the
 * sender. This needs neither a leader nor a committed entry, because the next election may depend on it.
 */
import type { NodeId } from '@synod/core';
import type { ClusterNode } from '../cluster-node.js';
import type { AddressBook } from './address-book.js';

/** Time between two rounds of introductions, in milliseconds. */
const intervalMs = 1000;

/** Introduces a node to the members that it is not connected to, until the node ends. */
export function startIntroductions(node: ClusterNode<unknown>, addresses: AddressBook): void {
  const { id, ended, platform } = node;
  const { clock, transport, network, storage } = platform;
  if (network === undefined) return;
  const waiting = new Set<NodeId>();
  const introduce = () => {
    cancel = clock.after(intervalMs, introduce);
    const connected = transport.connected();
    const { cluster, engine, founders, members } = node.members.known();
    const isNeeded = (peer: NodeId) => peer === node.leader || members.some((each) => each.id === peer);
    if (reachesLeader(node)) addresses.keepIntroduced((peer) => connected.includes(peer) && isNeeded(peer));
    const sender = { id, cluster, engine, founders, incarnation: storage.incarnations.own };
    for (const { id: peer, address } of addresses.others()) {
      if (address === undefined || connected.includes(peer) || waiting.has(peer)) continue;
      waiting.add(peer);
      const done = () => waiting.delete(peer);
      // After an error, the next round tries again.
      network
        .askToJoin(address, { type: 'introduce', ...sender, urls: addresses.own }, ended)
        .then(done, done);
    }
  };
  let cancel = clock.after(intervalMs, introduce);
  ended.addEventListener('abort', () => cancel());
}

/** Returns whether a node leads or is connected to its leader. It then learns all addresses from the log. */
export function reachesLeader({ id, leader, platform }: ClusterNode<unknown>): boolean {
  return leader !== undefined && (leader === id || platform.transport.connected().includes(leader));
}
