/**
 * Lets any node change the cluster's membership. The leader makes each change in short steps, and the node that was
 * called repeats its request until the change is complete. The change therefore continues even if the leader changes.
 */

import {
  type Clock,
  type IncarnationRegister,
  InvalidArgumentError,
  isSynodError,
  type LogIndex,
  type Member,
  type Membership,
  type NodeId,
  type PeerHello,
  SynodError,
} from '@synod/core';
import { parseInteger, parseKnown, parseNodeId, timerDelayMsMax } from '@synod/core/internal';
import {
  ClosedError,
  changeMembers,
  type MemberPlan,
  type MemberUpdate,
  planMember,
  planRemoval,
  type Replica,
  type ReplicaHost,
} from '@synod/replica';
import { CallTimeoutError } from '../errors.js';
import { parseAddress } from '../options.js';
import type { ClusterMember, MemberOptions, Members } from './node.js';
import type { JoinedMembers, PeerAddresses } from './peer-addresses.js';
import type { RequestChannel } from './request-channel.js';

/** What the service needs. */
export interface MemberServiceParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly channel: RequestChannel;
  readonly host: ReplicaHost;
  readonly replica: Replica<unknown>;
  readonly incarnations: IncarnationRegister;
  /** `undefined` if nodes have no addresses, as in a test cluster. */
  readonly addresses: PeerAddresses | undefined;
}

type MemberRequest =
  | { readonly type: 'list' }
  | ({ readonly type: 'set' } & MemberUpdate)
  | { readonly type: 'remove'; readonly id: NodeId; readonly isRepeated: boolean }
  /** Does nothing if `from` does not lead any more. */
  | { readonly type: 'transfer'; readonly from: NodeId; readonly to: NodeId | undefined };

/** A request that another node answers. */
type Question =
  | { readonly type: 'record'; readonly peers: readonly PeerHello[] }
  | { readonly type: 'members'; readonly request: MemberRequest; readonly timeoutMs: number };

/** Answer of the leader. */
interface MemberAnswer {
  readonly leader: NodeId;
  readonly index: LogIndex;
  readonly members: readonly ClusterMember[];
  /** What the change waits for; `undefined` when it is complete. */
  readonly waitsFor: string | undefined;
}

const defaultTimeoutMs = 30_000;
/** Maximum time that the leader spends on one step, in milliseconds. */
const stepMs = 1000;
/** Additional time for the round trip to the leader, in milliseconds. */
const travelMs = 1000;
/** Time between two steps, in milliseconds. */
const pauseMs = 50;
/** Error codes after which the request is retried, in addition to the errors that are marked as retryable. */
const passingCodes: readonly string[] = ['CONFLICT', 'OUTCOME_UNKNOWN'];

/** Implements {@link Members}. */
export class MemberService implements Members {
  readonly #parts: MemberServiceParts;

  /** Creates the service, which immediately starts to answer requests from other nodes. */
  constructor(parts: MemberServiceParts) {
    this.#parts = parts;
    parts.channel.onQuestion((question) => this.#answer(question as Question));
  }

  async list(options?: MemberOptions): Promise<readonly ClusterMember[]> {
    return (await this.#execute(() => ({ type: 'list' }), options)).members;
  }

  async add(id: NodeId, address?: string, options?: MemberOptions): Promise<readonly ClusterMember[]> {
    return await this.#set({ id, address }, options);
  }

  async promote(id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]> {
    return await this.#set({ id, role: 'voter' }, options);
  }

  async remove(id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]> {
    parseNodeId(id, 'id');
    const answer = await this.#execute((isRepeated) => ({ type: 'remove', id, isRepeated }), options);
    return answer.members;
  }

  async replace(lost: NodeId, id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]> {
    return await this.#set({ id, replaces: parseNodeId(lost, 'lost') }, options);
  }

  /** Transfers the leadership, and returns the new leader. */
  async transfer(to: NodeId | undefined, options?: MemberOptions): Promise<NodeId> {
    if (to !== undefined) parseNodeId(to, 'to');
    let from: NodeId | undefined;
    const { leader } = await this.#execute((_, present) => {
      from ??= present;
      return { type: 'transfer', from, to };
    }, options);
    return leader;
  }

  /** Adds a node that joins, and returns all members. */
  async join(id: NodeId, address: string, timeoutMs: number): Promise<JoinedMembers> {
    const { index, members } = await this.#execute(() => ({ type: 'set', id, address }), { timeoutMs });
    return { founders: this.#parts.host.status().founders ?? [], index, members };
  }

  async #set(update: MemberUpdate, options: MemberOptions | undefined): Promise<readonly ClusterMember[]> {
    parseNodeId(update.id, 'id');
    return (await this.#execute(() => ({ type: 'set', ...update }), options)).members;
  }

  /** Repeats a request to the leader until the change is complete. */
  async #execute(
    requestFor: (isRepeated: boolean, leader: NodeId) => MemberRequest,
    options: MemberOptions = {},
  ): Promise<MemberAnswer> {
    const { timeoutMs = defaultTimeoutMs } = parseKnown(options, 'options', ['timeoutMs']);
    parseInteger(timeoutMs, 'timeoutMs', 1, timerDelayMsMax);
    const { clock, host, replica } = this.#parts;
    const endMs = clock.now() + timeoutMs;
    let reason = 'there is no leader';
    let isRepeated = false;
    for (;;) {
      const leftMs = endMs - clock.now();
      if (leftMs <= 0)
        throw new CallTimeoutError(
          `the membership request did not complete within ${timeoutMs} ms: ${reason}. Repeat the request to continue`,
          isRepeated ? 'unknown' : 'none',
        );
      if (host.status().state !== 'running') throw new ClosedError(`node ${this.#parts.id}`);
      const { leader } = replica;
      if (leader !== undefined) {
        try {
          const answer = await this.#ask(leader, requestFor(isRepeated, leader), Math.min(leftMs, stepMs));
          if (answer.waitsFor === undefined) return answer;
          reason = answer.waitsFor;
        } catch (error) {
          if (!isSynodError(error) || !(error.retryable || passingCodes.includes(error.code))) throw error;
          reason = error.message;
        }
        isRepeated = true;
      }
      await new Promise<void>((resolve) => void clock.after(pauseMs, resolve));
    }
  }

  async #ask(leader: NodeId, request: MemberRequest, timeoutMs: number): Promise<MemberAnswer> {
    const question: Question = { type: 'members', request, timeoutMs };
    if (leader === this.#parts.id) return (await this.#answer(question)) as MemberAnswer;
    return (await this.#parts.channel.ask(leader, question, timeoutMs + travelMs)) as MemberAnswer;
  }

  async #answer(question: Question): Promise<unknown> {
    if (question.type === 'record') return await this.#record(question.peers);
    if (question.type === 'members') return await this.#lead(question.request, question.timeoutMs);
    const message = `${this.#parts.id} does not support this request: run the same release on all nodes`;
    throw new SynodError({ code: 'UNSUPPORTED', message });
  }

  async #record(peers: readonly PeerHello[]): Promise<void> {
    for (const peer of peers) {
      const refusal = await this.#parts.host.recordPeer(peer);
      if (refusal !== undefined) throw new SynodError({ code: refusal.code, message: refusal.reason });
    }
  }

  /** Executes a request on the leader. */
  async #lead(request: MemberRequest, timeoutMs: number): Promise<MemberAnswer> {
    const { id, replica } = this.#parts;
    if (!replica.isLeader)
      throw new SynodError({ code: 'NOT_LEADER', message: `${id} is not the leader`, retryable: true });
    if (request.type === 'list') return this.#members();
    if (request.type === 'transfer') return await this.#transfer(request.from, request.to, timeoutMs);
    const { membership, membershipIndex = 0 } = replica.status().engine;
    const plan = this.#plan(this.#withAddresses(membership), request);
    if (plan === undefined) return this.#members();
    const { clock, host, incarnations, channel } = this.#parts;
    const waitsFor = await changeMembers(replica, plan, {
      host,
      incarnations,
      record: async (to, peers) => {
        const question: Question = { type: 'record', peers };
        try {
          await channel.ask(to, question, timeoutMs);
          return true;
        } catch (error) {
          if (isSynodError(error) && error.retryable) return false;
          throw error;
        }
      },
      membershipIndex,
      timeoutMs,
      clock,
    });
    return { ...this.#members(), waitsFor };
  }

  #plan(current: Membership, request: MemberRequest & { type: 'set' | 'remove' }): MemberPlan | undefined {
    const isMember = current.members.some(({ id }) => id === request.id);
    if (request.type === 'remove')
      return request.isRepeated && !isMember ? undefined : planRemoval(current, request.id);
    const { id, address, replaces } = request;
    // Validate the address before it enters the log. If the transport refused it later, no node could start.
    if (address !== undefined) parseAddress(address, `the address of ${id}`);
    const scheme = this.#parts.addresses?.of(this.#parts.id)?.split('//')[0];
    if (!isMember && replaces !== id && scheme !== undefined && address === undefined)
      throw new InvalidArgumentError(
        `${id} is not a member yet: open it with "join", or pass its address to members.add first`,
      );
    if (address !== undefined && scheme !== undefined && !address.startsWith(`${scheme}//`))
      throw new InvalidArgumentError(
        `the address of ${id} is ${address}: in this cluster it must begin with ${scheme}//`,
      );
    return planMember(current, request);
  }

  async #transfer(from: NodeId, to: NodeId | undefined, timeoutMs: number): Promise<MemberAnswer> {
    const { id, replica } = this.#parts;
    const { members } = replica.status().engine.membership;
    if (to !== undefined && !members.some((member) => member.id === to && member.role === 'voter'))
      throw new InvalidArgumentError(`${to} is not a voter: only a voter can lead`);
    const isDone = to === undefined ? from !== id : to === id;
    const leader = isDone ? id : await replica.transferLeadership(to, { timeoutMs });
    return { ...this.#members(), leader };
  }

  #members(): MemberAnswer {
    const { id: leader, replica } = this.#parts;
    const { membership, membershipIndex = 0 } = replica.status().engine;
    const members = this.#withAddresses(membership).members.map(({ id, role, address }) => ({
      id,
      role,
      ...(address === undefined ? {} : { address }),
    }));
    return { leader, index: membershipIndex, members, waitsFor: undefined };
  }

  /** Adds the addresses of all members, so that the log contains them after the change. */
  #withAddresses(membership: Membership): Membership {
    const members = membership.members.map((member): Member => {
      const address = this.#parts.addresses?.of(member.id);
      return address === undefined ? member : { ...member, address };
    });
    return { ...membership, members };
  }
}
