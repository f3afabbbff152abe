/**
 * Handles membership requests, which a client can send to any node. The leader executes them; other nodes forward them
 * to the leader over the transport. A change is refused if the members have changed since it was planned.
 */
import {
  type EngineKind,
  type IncarnationRegister,
  isSynodError,
  type Membership,
  type NodeId,
  type PeerHello,
} from '@synod/core';
import {
  changeMembers,
  type MemberPlan,
  planMember,
  planRemoval,
  type Replica,
  type ReplicaHost,
} from '@synod/replica';
import type { WebSocketTransport } from '@synod/transport-ws';
import type { MembersDocument } from '../rest/rest-documents.js';
import { fieldOf, parseJson, RestError } from '../rest/rest-errors.js';
import { isMembers, type MemberRequest, type MemberSetting, parseMemberRequest } from './member-request.js';
import { type NodeAddresses, type NodeUrls, readAddress, writeAddress } from './node-addresses.js';

/** The components that the service uses. */
export interface MemberServiceParts {
  readonly id: NodeId;
  readonly cluster: string;
  readonly engine: EngineKind;
  readonly host: ReplicaHost;
  readonly transport: WebSocketTransport;
  readonly incarnations: IncarnationRegister;
  readonly addresses: NodeAddresses;
  /** Returns the addresses under which others reach this node. */
  readonly own: () => NodeUrls;
  /** Returns the replica; `undefined` until it is open. */
  readonly replica: () => Replica<unknown> | undefined;
}

/** Names of the transport calls between nodes. */
const calls = { request: 'members', urls: 'members.urls', record: 'members.record' } as const;

/** Timeout of a call that the other node can answer immediately. */
const callTimeoutMs = 1_000;
const retryMs = 100;
/** Errors that a request can get during an election. */
const electionCodes: ReadonlySet<string> = new Set(['NOT_CONNECTED', 'DRAINING', 'NOT_LEADER', 'NO_LEADER']);

/** Lists and changes the members of the cluster. */
export class MemberService {
  readonly #parts: MemberServiceParts;

  /** Creates the service, and registers its handlers for calls from other nodes. */
  constructor(parts: MemberServiceParts) {
    this.#parts = parts;
    const { transport, host, own } = parts;
    transport.handle(calls.urls, () => encode(own()));
    transport.handle(calls.record, async ({ payload }) => {
      for (const peer of peersIn(decode(payload))) {
        const refusal = await host.recordPeer(peer);
        if (refusal !== undefined) throw new RestError({ code: refusal.code, message: refusal.reason });
      }
      return new Uint8Array();
    });
    transport.handle(calls.request, async ({ payload }) => {
      const document = decode(payload);
      const timeoutMs = Number(fieldOf(document, 'timeoutMs'));
      return encode(await this.#executeLocally(parseMemberRequest(fieldOf(document, 'request')), timeoutMs));
    });
  }

  /**
   * Executes a request on the leader.
   *
   * @param timeoutMs - Timeout. If a change is not complete by then, `waitsFor` says why; send the request again to continue.
   * @throws SynodError; its `effect` says whether the members may have changed.
   */
  async execute(request: MemberRequest, timeoutMs: number): Promise<MembersDocument> {
    const endMs = performance.now() + timeoutMs;
    for (;;) {
      const leftMs = Math.max(1, Math.ceil(endMs - performance.now()));
      try {
        return await this.#executeOnLeader(request, leftMs);
      } catch (error) {
        const isElection = isSynodError(error) && error.effect === 'none' && electionCodes.has(error.code);
        if (!isElection || leftMs <= retryMs) throw error;
        await new Promise((resolve) => setTimeout(resolve, retryMs));
      }
    }
  }

  async #executeOnLeader(request: MemberRequest, timeoutMs: number): Promise<MembersDocument> {
    const leader = await this.#replica().waitForLeader({ timeoutMs });
    if (leader === this.#parts.id) return await this.#executeLocally(request, timeoutMs);
    // The leader's deadline is earlier, so that its response arrives in time and can say what the change waits for.
    const payload = encode({ request, timeoutMs: Math.ceil(timeoutMs * 0.75) });
    const response = decode(await this.#parts.transport.call(leader, calls.request, payload, { timeoutMs }));
    if (isMembers(response)) return response;
    const message = `${leader} sent an unknown response to a membership request: run the same release on all nodes`;
    throw new RestError({ code: 'MALFORMED_RESPONSE', message, effect: 'unknown' });
  }

  async #executeLocally(request: MemberRequest, timeoutMs: number): Promise<MembersDocument> {
    const replica = this.#replica();
    if (request.type === 'list') return this.#document();
    if (request.type === 'transfer') {
      const { to } = request;
      const { members } = replica.status().engine.membership;
      if (to !== undefined && !members.some(({ id, role }) => id === to && role === 'voter')) {
        const message = `${to} is not a voter: only a voter can become leader`;
        throw new RestError({ code: 'INVALID_ARGUMENT', message });
      }
      if (to !== this.#parts.id) await replica.transferLeadership(to, { timeoutMs });
      return this.#document();
    }
    const endMs = performance.now() + timeoutMs;
    const { membership, membershipIndex = 0 } = replica.status().engine;
    const { ifIndex = membershipIndex } = request;
    if (ifIndex !== membershipIndex) {
      const message = `the members have changed since index ${ifIndex}: check them with "synod member list" and try again`;
      throw new RestError({ code: 'CONFLICT', message });
    }
    if (request.type === 'set') this.#checkScheme(request);
    const current = await this.#withAddresses(membership);
    const plan = request.type === 'remove' ? planRemoval(current, request.id) : planSetting(current, request);
    const { host, incarnations } = this.#parts;
    const waitsFor = await changeMembers(replica, plan, {
      host,
      incarnations,
      record: (to, peers) => this.#record(to, peers),
      membershipIndex,
      timeoutMs: endMs - performance.now(),
    });
    return { ...this.#document(), ...(waitsFor === undefined ? {} : { waitsFor }) };
  }

  #document(): MembersDocument {
    const { cluster, engine, addresses, host } = this.#parts;
    const { membership, membershipIndex = 0, leader } = this.#replica().status().engine;
    return {
      cluster,
      engine,
      founders: host.status().founders ?? [],
      ...(leader === undefined ? {} : { leader }),
      index: membershipIndex,
      members: membership.members.map(({ id, role }) => {
        const { peer, client } = id === this.#parts.id ? this.#parts.own() : addresses.of(id);
        return {
          id,
          role,
          ...(peer === undefined ? {} : { peerUrl: peer }),
          ...(client === undefined ? {} : { clientUrl: client }),
        };
      }),
    };
  }

  /** Either all nodes of a cluster use TLS, or none. */
  #checkScheme({ id, urls }: MemberSetting): void {
    const [scheme] = this.#parts.own().peer?.split('//') ?? [];
    if (urls.peer === undefined || scheme === undefined || urls.peer.startsWith(`${scheme}//`)) return;
    const message = `the peer address of ${id} is ${urls.peer}: in this cluster it must start with ${scheme}//`;
    throw new RestError({ code: 'INVALID_ARGUMENT', message });
  }

  /** Makes a node record the incarnations (storage directory ids) of its peers. Returns whether it has done so. */
  async #record(to: NodeId, peers: readonly PeerHello[]): Promise<boolean> {
    try {
      await this.#parts.transport.call(to, calls.record, encode(peers), { timeoutMs: callTimeoutMs });
      return true;
    } catch (error) {
      if (isSynodError(error) && error.retryable) return false;
      throw error;
    }
  }

  #replica(): Replica<unknown> {
    const replica = this.#parts.replica();
    if (replica !== undefined) return replica;
    const message = `node ${this.#parts.id} is starting: try again`;
    throw new RestError({ code: 'STARTING', message, retryable: true });
  }

  /** Adds the current addresses of all members, as reported by the nodes themselves, so that the log contains them. */
  async #withAddresses(membership: Membership): Promise<Membership> {
    const { id: self, transport, addresses, own } = this.#parts;
    const members = await Promise.all(
      membership.members.map(async (member) => {
        const reported = member.id === self ? own() : await urlsOf(transport, member.id);
        const address = writeAddress({ ...addresses.of(member.id), ...reported });
        return address === undefined ? member : { ...member, address };
      }),
    );
    return { ...membership, members };
  }
}

/** Plans to add, change or replace a member. New members need an address. */
function planSetting(current: Membership, { id, role, urls, replaces }: MemberSetting): MemberPlan {
  const known = current.members.find((member) => member.id === id);
  if (known === undefined && replaces !== id && urls.peer === undefined) {
    const message =
      `${id} is not a member yet: specify its peer address, as ${id}=ws://HOST:PORT, ` +
      `or start it with "synod node --id ${id} --join URL" first`;
    throw new RestError({ code: 'INVALID_ARGUMENT', message });
  }
  const address = writeAddress({ ...readAddress(known?.address), ...urls });
  return planMember(current, { id, role, address, replaces });
}

async function urlsOf(transport: WebSocketTransport, id: NodeId): Promise<NodeUrls> {
  try {
    const response = decode(
      await transport.call(id, calls.urls, new Uint8Array(), { timeoutMs: callTimeoutMs }),
    );
    const [peer, client] = [fieldOf(response, 'peer'), fieldOf(response, 'client')];
    return {
      ...(typeof peer === 'string' ? { peer } : {}),
      ...(typeof client === 'string' ? { client } : {}),
    };
  } catch {
    // The node is down, so the known addresses are used.
    return {};
  }
}

function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

function decode(bytes: Uint8Array): unknown {
  return parseJson(Buffer.from(bytes).toString('utf8'));
}

function peersIn(document: unknown): readonly PeerHello[] {
  const peers: readonly unknown[] = Array.isArray(document) ? document : [];
  return peers.map((peer) => ({
    id: String(fieldOf(peer, 'id')),
    incarnation: String(fieldOf(peer, 'incarnation')),
  }));
}
