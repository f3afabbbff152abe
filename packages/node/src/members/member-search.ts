/**
 * Finds a leader that joined or moved while this node was away. Only the leader sends the log, and only the log has the
 * leader's address, so such a node would wait forever. It therefore asks the peers that it still reaches for the members.
 */
import { decodeUtf8, encodeUtf8 } from '@synod/core';
import type { Replica } from '@synod/replica';
import type { PeerCalls } from '../peer-calls.js';
import type { Platform } from '../platform.js';
import type { AddressBook } from './address-book.js';
import { isMemberList, type MemberList } from './member-request.js';

/** The components that the search uses. */
interface SearchParts {
  readonly platform: Platform;
  readonly replica: Replica<unknown>;
  readonly peers: PeerCalls;
  readonly addresses: AddressBook;
  /** Returns the members in this node's log. */
  readonly known: () => MemberList;
}

const method = 'members.committed';
/** Time between two rounds of questions, in milliseconds. */
const intervalMs = 1000;

/** Asks for the members while this node is not connected to a leader, and answers such questions, until `ended`. */
export function searchMembers(
  { platform, replica, peers, addresses, known }: SearchParts,
  ended: AbortSignal,
): void {
  const { clock, transport, network } = platform;
  if (network === undefined) return;
  peers.handle(method, () => {
    const members = known();
    // An entry that is not committed may be replaced, and its addresses would then hide those in the log.
    return encodeUtf8(JSON.stringify(members.index <= replica.status().engine.commitIndex ? members : null));
  });
  const learn = (answer: Uint8Array) => {
    const members: unknown = JSON.parse(decodeUtf8(answer));
    if (isMemberList(members) && members.index > Math.max(known().index, addresses.knownIndex))
      addresses.receive(members);
  };
  const ask = () => {
    cancel = clock.after(intervalMs, ask);
    const connected = transport.connected();
    if (replica.isLeader || connected.some((peer) => peer === replica.leader)) return;
    for (const peer of connected)
      peers
        .call(peer, method, new Uint8Array(), intervalMs)
        .then(learn)
        // The next round asks again.
        .catch(() => undefined);
  };
  let cancel = clock.after(intervalMs, ask);
  ended.addEventListener('abort', () => cancel());
}
