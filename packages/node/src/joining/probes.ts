/**
 * Each node sends probes to the members that it is not connected to. A probe is an authenticated request to the member's
 * address. It needs no connection, leader or committed entry, so it also works if only one side knows the other:
 *
 * - A member that was away while others joined or moved learns where they are. The next election may depend on this.
 * - A node on an empty disk learns that it had another one.
 * - A node that was removed while it was away learns of its removal.
 * - Nodes of different epochs both report it.
 * - A member that has several addresses is probed at each of them, which selects one (see `address-book.ts`).
 *
 * While a node has no leader, it also probes the address in `join`, and learns there where the members run now.
 */

import {
  type Clock,
  isSynodError,
  type NodeId,
  type NodeStorage,
  type SynodError,
  type Transport,
} from '@synod/core';
import { describeThrown, parseNodeId } from '@synod/core/toolkit';
import { parseUrls } from '../contracts/addresses.js';
import { NotLeaderError } from '../contracts/errors.js';
import type { EventStream } from '../contracts/events.js';
import type { MemberList, Probe } from '../contracts/member-request.js';
import type { AddressBook } from '../identity/address-book.js';
import { epochRefusal, recoveriesOf } from '../identity/epoch.js';
import type { Incarnations } from '../identity/incarnations.js';
import type { PeerAddresses } from '../identity/peer-addresses.js';
import { listOf } from '../identity/stored-identity.js';
import type { InternalNode } from '../internal-node.js';
import type { LocalCalls } from '../loop/local-calls.js';
import type { InternalNodeOptions } from '../node-options.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { Lifecycle } from '../shared-parts/lifecycle.js';
import { describeRemoval, type PeerProblems } from '../status/waiting-report.js';
import { sleep } from '../tasks/sleep.js';
import { checkSender, joinAddress, refused } from './joining.js';

interface Dependencies {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly storage: NodeStorage;
  readonly transport: Transport;
  readonly events: EventStream;
  readonly lifecycle: Lifecycle;
  readonly driver: EngineDriver;
  readonly incarnations: Incarnations;
  readonly calls: LocalCalls;
  readonly peerAddresses: PeerAddresses;
  readonly problems: PeerProblems;
  readonly join: InternalNodeOptions<unknown>['join'];
}

/** Time between two probes to a member that does not answer, in milliseconds. A founder waits for three of them. */
const intervalMs = 200;
/** Pause after a member has answered, in milliseconds. */
const answeredMs = 1000;

/** The probes that one node sends and answers. */
export class Probes {
  readonly #node: InternalNode<unknown>;
  readonly #deps: Dependencies;
  readonly #addresses: AddressBook;
  /** Each member and address to which a probe is on its way, or whose next probe is not due yet. */
  readonly #probed = new Set<string>();
  #isAskingJoin = false;

  /** Sends probes until the node ends. */
  constructor(node: InternalNode<unknown>, deps: Dependencies, addresses: AddressBook) {
    this.#node = node;
    this.#deps = deps;
    this.#addresses = addresses;
    node.every(intervalMs, () => this.#probeAll());
  }

  /**
   * Answers the probe of another node.
   *
   * @throws SynodError with the code `WRONG_EPOCH` or `NODE_NOT_FOUND`, or another reason to refuse the sender.
   */
  answer(probe: Probe): MemberList {
    const { id, index, urls, address, joins, receiver } = probe;
    const { driver, incarnations, transport, peerAddresses } = this.#deps;
    parseNodeId(id, 'id');
    const refusal = epochRefusal(incarnations.identity, probe);
    this.#checkOwnDisk(probe, refusal === undefined);
    if (refusal !== undefined) throw refused(refusal.code, refusal.reason);
    const known = checkSender(this.#node, probe);
    const isMember = known.members.some((each) => each.id === id);
    const isGone = index !== undefined && index < known.index && !isMember;
    if (this.#reachesLeader && isGone && driver.status().isMembershipPending !== true)
      throw refused('NODE_NOT_FOUND', describeRemoval(id));
    const isHeard = !this.#reachesLeader || (joins && isMember);
    if (isHeard && !transport.connected().includes(id)) this.#addresses.introduce(id, parseUrls(urls, id));
    // Only the node with the smaller id connects, so the other one would never be told in a handshake.
    const wrongAddress = peerAddresses.refusal(id, parseUrls({ peer: address }, id).peer);
    if (wrongAddress !== undefined) throw refused(wrongAddress.code, wrongAddress.reason);
    if (receiver === undefined) return { ...known, running: this.#addresses.running() };
    if (receiver.id === this.#deps.id) return known;
    throw refused('WRONG_NODE', `this is ${this.#deps.id}, not ${receiver.id}`);
  }

  /** Whether this node leads or is connected to its leader. It then learns all members and addresses from the log. */
  get #reachesLeader(): boolean {
    const { id, transport } = this.#deps;
    const { leader } = this.#deps.driver;
    return leader !== undefined && (leader === id || transport.connected().includes(leader));
  }

  /** Acts on a probe whose sender knows this node with another disk. */
  #checkOwnDisk(probe: Probe, isSameEpoch: boolean): void {
    const { id: peer, cluster, epoch = '', founders = [], index = 0, hasLeader, receiver } = probe;
    const { id, incarnations, storage } = this.#deps;
    const { members } = this.#deps.driver;
    const { incarnation = storage.incarnations.own } = receiver ?? {};
    if (cluster !== this.#node.cluster || receiver?.id !== id || incarnation === storage.incarnations.own)
      return;
    const reason = `${id} is known to ${peer} by incarnation ${incarnation}: its disk was replaced or wiped`;
    if (isSameEpoch) {
      incarnations.refusedBy(peer, { code: 'INCARNATION_LOST', reason });
      if (incarnations.admission.admitted) return;
      // This node ends before any handshake, so only the answer can tell the peer why.
      throw refused('DATA_LOST', reason);
    }
    // The only case in which another epoch stops a node: a founder on a wiped disk was not reached during its wait, and
    // has founded an empty cluster. If its real cluster works without it, both would accept writes.
    const own = incarnations.identity;
    const areFounded = [epoch, own.epoch ?? ''].every((each) => recoveriesOf(each) === 0);
    const onlyTheirsHasGrown = listOf(founders) === listOf(own.founders) && index > 0 && members.index === 0;
    if (incarnations.canFoundAlone && areFounded && onlyTheirsHasGrown && hasLeader)
      incarnations.recordLoss('wiped', peer);
  }

  #probeAll(): void {
    const { transport, calls, driver, join } = this.#deps;
    const connected = transport.connected();
    if (this.#reachesLeader) {
      calls.removal = undefined;
      const others = this.#addresses.others();
      this.#addresses.keepIntroduced(
        (peer) => peer === driver.leader || others.some(({ id }) => id === peer),
      );
    } else if (join !== undefined && !this.#isAskingJoin) this.#askJoin(join).catch(() => undefined);
    for (const id of this.#addresses.wanted().filter((each) => !connected.includes(each)))
      for (const address of this.#addresses.candidates(id)) this.#send(id, address).catch(() => undefined);
  }

  async #send(peer: NodeId, address: string): Promise<void> {
    const { clock, lifecycle, driver } = this.#deps;
    const key = `${peer} ${address}`;
    if (this.#probed.has(key)) return;
    const dueMs = clock.now() + intervalMs;
    let pauseMs = answeredMs;
    this.#probed.add(key);
    try {
      await this.#node.platform.network?.askToJoin(address, this.#probeFor(peer), lifecycle.ended);
      this.#probeEnded(peer, address);
    } catch (error) {
      this.#probeEnded(peer, address, error);
      if (!isSynodError(error) || error.retryable) pauseMs = 0;
      else if (!lifecycle.hasEnded) this.#refused(peer, error);
    }
    // A node without a leader ticks often enough. The ticks of an idle one are further apart than the probes.
    if (pauseMs === 0 && driver.leader === undefined) return void this.#probed.delete(key);
    await sleep(clock, Math.max(pauseMs, dueMs - clock.now()), lifecycle.ended);
    this.#probed.delete(key);
    if (!lifecycle.hasEnded) this.#probeAll();
  }

  #probeEnded(peer: NodeId, address: string, error?: unknown): void {
    this.#addresses.probed(peer, address, error === undefined);
    if (address === this.#addresses.of(peer).peer) this.#deps.problems.probed(peer, address, error);
  }

  #refused(peer: NodeId, { code, message: reason }: SynodError): void {
    const { incarnations, events, calls } = this.#deps;
    if (code === 'WRONG_EPOCH' || code === 'WRONG_ADDRESS') incarnations.refusedBy(peer, { code, reason });
    else if (code === 'DATA_LOST')
      events.emit({ type: 'peerRefused', peer, refusal: { code: 'INCARNATION_LOST', reason } });
    else if (code === 'NODE_NOT_FOUND' && !this.#reachesLeader)
      calls.removal = new NotLeaderError(reason, undefined);
  }

  /** Probes the address in `join`. It is only a hint, so no answer from there stops this node. */
  async #askJoin(join: NonNullable<Dependencies['join']>): Promise<void> {
    const { clock, lifecycle, transport, calls, problems } = this.#deps;
    const { network } = this.#node.platform;
    this.#isAskingJoin = true;
    try {
      const answer = await network?.askToJoin(await joinAddress(join), this.#probeFor(), lifecycle.ended);
      problems.join = undefined;
      for (const { id, address } of answer?.running ?? [])
        if (!transport.connected().includes(id))
          this.#addresses.introduce(parseNodeId(id, 'id'), parseUrls({ peer: address }, id));
    } catch (error) {
      problems.join = describeThrown(error);
      if (isSynodError(error) && error.code === 'NODE_NOT_FOUND' && !this.#reachesLeader)
        calls.removal = new NotLeaderError(error.message, undefined);
    }
    await sleep(clock, answeredMs, lifecycle.ended);
    this.#isAskingJoin = false;
  }

  /**
   * Log index of the newest membership that this node knows. Its own removal does not count, because the leader may have
   * left before it said that the entry is committed. Only the answer to a probe can then confirm it.
   */
  get #membershipIndex(): number {
    const { index, membership } = this.#deps.driver.members;
    const { knownIndex } = this.#addresses;
    if (index < Math.max(1, knownIndex)) return knownIndex;
    return membership.members.some(({ id }) => id === this.#deps.id) ? index : index - 1;
  }

  #probeFor(peer?: NodeId): Probe {
    const { id, cluster, engine, epoch } = this.#node;
    const { incarnations, storage } = this.#deps;
    // A node that is not admitted may have wrong records, and may not have been added yet.
    const { admitted } = incarnations.admission;
    return {
      type: 'probe',
      id,
      cluster,
      engine,
      epoch,
      founders: incarnations.identity.founders,
      incarnation: storage.incarnations.own,
      urls: this.#addresses.announced,
      index: admitted ? this.#membershipIndex : undefined,
      hasLeader: this.#reachesLeader,
      address: this.#addresses.of(id).peer,
      joins: this.#deps.join !== undefined,
      receiver:
        peer === undefined
          ? undefined
          : { id: peer, incarnation: admitted ? storage.incarnations.known(peer) : undefined },
    };
  }
}
