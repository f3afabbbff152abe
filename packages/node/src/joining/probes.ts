/**
 * Each node sends probes to the members that it is not connected to. A probe is an authenticated request to the member's
 * address. It needs no connection, leader or committed entry, so it also works if only one side knows the other:
 *
 * - A member that was away while others joined or moved learns where they are. The next election may depend on this.
 * - A node on an empty disk learns that it had another one.
 * - A node that was removed while it was away learns of its removal.
 * - Nodes of different epochs both report it.
 */

import {
  type Clock,
  isSynodError,
  type NodeId,
  type NodeStorage,
  SynodError,
  type Transport,
} from '@synod/core';
import { parseNodeId } from '@synod/core/toolkit';
import type { ClusterNode } from '../cluster-node.js';
import { parseUrls } from '../contracts/addresses.js';
import { NotLeaderError } from '../contracts/errors.js';
import type { EventStream } from '../contracts/events.js';
import type { MemberList, Probe } from '../contracts/member-request.js';
import type { AddressBook } from '../identity/address-book.js';
import { epochRefusal, recoveriesOf } from '../identity/epoch.js';
import type { Incarnations } from '../identity/incarnations.js';
import { listOf } from '../identity/stored-identity.js';
import type { LocalCalls } from '../loop/local-calls.js';
import type { EngineDriver } from '../replica/engine-driver.js';
import type { Lifecycle } from '../replica/lifecycle.js';
import { describeRemoval } from '../status/waiting-report.js';
import { sleep } from '../tasks/sleep.js';
import { checkSender } from './joining.js';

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
}

/** Time between two probes to a member that does not answer, in milliseconds. A founder waits for three of them. */
const intervalMs = 200;
/** Pause after a member has answered, in milliseconds. */
const answeredMs = 1000;

/** The probes that one node sends and answers. */
export class Probes {
  readonly #node: ClusterNode<unknown>;
  readonly #deps: Dependencies;
  readonly #addresses: AddressBook;
  /** Members to which a probe is on its way, or whose next probe is not due yet. */
  readonly #probed = new Set<NodeId>();

  /** Sends probes until the node ends. */
  constructor(node: ClusterNode<unknown>, deps: Dependencies, addresses: AddressBook) {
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
    const { id, index, urls } = probe;
    const { driver, events, incarnations, transport } = this.#deps;
    parseNodeId(id, 'id');
    const refusal = epochRefusal(incarnations.identity, probe);
    this.#checkOwnDisk(probe, refusal === undefined);
    if (refusal !== undefined) {
      events.emit({ type: 'peerRefused', peer: id, refusal });
      throw new SynodError({ code: refusal.code, message: refusal.reason });
    }
    const known = checkSender(this.#node, probe);
    const isGone =
      index !== undefined && index < known.index && known.members.every((each) => each.id !== id);
    if (!this.#reachesLeader) {
      if (!transport.connected().includes(id)) this.#addresses.introduce(id, parseUrls(urls, id));
    } else if (isGone && driver.status().isMembershipPending !== true)
      throw new SynodError({ code: 'NODE_NOT_FOUND', message: describeRemoval(id) });
    return known;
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
    const { incarnation = storage.incarnations.own } = receiver;
    if (cluster !== this.#node.cluster || receiver.id !== id || incarnation === storage.incarnations.own)
      return;
    const reason = `${id} is known to ${peer} by incarnation ${incarnation}: its disk was replaced or wiped`;
    if (isSameEpoch) {
      incarnations.refusedBy(peer, { code: 'INCARNATION_LOST', reason });
      if (incarnations.admission.admitted) return;
      // This node ends before any handshake, so only the answer can tell the peer why.
      throw new SynodError({ code: 'DATA_LOST', message: reason });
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
    const { transport, calls, driver } = this.#deps;
    const connected = transport.connected();
    const others = this.#addresses.others();
    if (this.#reachesLeader) {
      calls.removal = undefined;
      const isNeeded = (peer: NodeId) => peer === driver.leader || others.some(({ id }) => id === peer);
      this.#addresses.keepIntroduced((peer) => connected.includes(peer) && isNeeded(peer));
    }
    for (const { id, address } of others)
      if (address !== undefined && !connected.includes(id) && !this.#probed.has(id))
        this.#send(id, address).catch(() => undefined);
  }

  async #send(peer: NodeId, address: string): Promise<void> {
    const { clock, lifecycle, incarnations, events, calls, driver } = this.#deps;
    const dueMs = clock.now() + intervalMs;
    let pauseMs = answeredMs;
    this.#probed.add(peer);
    try {
      await this.#node.platform.network?.askToJoin(address, this.#probeFor(peer), lifecycle.ended);
    } catch (error) {
      if (!isSynodError(error) || error.retryable) pauseMs = 0;
      else if (error.code === 'WRONG_EPOCH' && !lifecycle.hasEnded)
        incarnations.refusedBy(peer, { code: error.code, reason: error.message });
      else if (error.code === 'DATA_LOST')
        events.emit({
          type: 'peerRefused',
          peer,
          refusal: { code: 'INCARNATION_LOST', reason: error.message },
        });
      else if (error.code === 'NODE_NOT_FOUND' && !this.#reachesLeader)
        calls.removal = new NotLeaderError(error.message, undefined);
    }
    // A node without a leader ticks often enough. The ticks of an idle one are further apart than the probes.
    if (pauseMs === 0 && driver.leader === undefined) return void this.#probed.delete(peer);
    await sleep(clock, Math.max(pauseMs, dueMs - clock.now()), lifecycle.ended);
    this.#probed.delete(peer);
    if (!lifecycle.hasEnded) this.#probeAll();
  }

  #probeFor(peer: NodeId): Probe {
    const { id, cluster, engine, epoch } = this.#node;
    const { incarnations, storage } = this.#deps;
    const { members } = this.#deps.driver;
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
      index: admitted ? Math.max(members.index, this.#addresses.knownIndex) : undefined,
      hasLeader: this.#reachesLeader,
      receiver: { id: peer, incarnation: admitted ? storage.incarnations.known(peer) : undefined },
    };
  }
}
