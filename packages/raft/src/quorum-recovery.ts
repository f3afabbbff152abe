/**
 * Recovery of a group that has permanently lost so many voters that it cannot elect a leader. Recovery breaks the rule
 * that a majority makes every decision, so it is a tool for operators; an engine never uses it by itself.
 */

import {
  type DurableWrite,
  type EngineStart,
  InvalidArgumentError,
  type LogIndex,
  type LogPosition,
  MajorityQuorum,
  type Member,
  type Membership,
  type NodeId,
  nextMembership,
} from '@synod/core';
import { encodeMembership } from '@synod/core/engine-parts';
import { parseArray, parseKnown, parseNodeId, parseObject } from '@synod/core/toolkit';
import { createState, type RaftState, takeSave } from './state.js';

/** Input of {@link recoverQuorum}: the node, the content of its storage, and the surviving nodes. */
export interface QuorumRecoveryOptions extends Pick<EngineStart, 'id' | 'membership' | 'recovered'> {
  /** The surviving nodes, including this one. They become the only members, all of them voters. */
  readonly survivors: readonly NodeId[];
}

/**
 * Result of {@link recoverQuorum}: the durable write that makes the survivors the only members, and what it changes.
 */
export interface QuorumRecovery {
  /** The write to save in the node's storage while the node is stopped. */
  readonly write: DurableWrite;
  /** The membership before the recovery. */
  readonly before: Membership;
  /** The membership after the recovery. */
  readonly after: Membership;
  /** The last entry of the log before the recovery. Compare it with that of the other survivors. */
  readonly logEnd: LogPosition;
  /** The commit index that this node knows. Entries after it may be uncommitted; the recovery commits them too. */
  readonly commitIndex: LogIndex;
  /** The appended entry that holds the new membership. */
  readonly entry: LogPosition;
}

/**
 * Builds the write that lets the survivors of a lost quorum continue: it raises the term and appends an entry with the
 * survivors as the only members.
 *
 * **It can lose acknowledged commands**: those that only the lost nodes stored. It can also commit entries of this
 * node's log that no majority ever stored. The lost nodes must never be started again, because together they could
 * still form a quorum.
 *
 * @param options - What the storage of one survivor recovered, and the surviving nodes.
 * @returns The write and what it changes. Nothing has been saved yet.
 * @throws InvalidArgumentError when the survivors are still a quorum, when a survivor is not a member of the group,
 *   when this node is not a survivor, or when its storage is empty.
 *
 * @remarks Save the write on one survivor only: the one whose `logEnd` has the highest term and, among equal terms, the
 * highest index. Its log contains every committed entry that any survivor has. The others vote for it, because its log
 * is more up to date, and receive the new membership from it. If two nodes saved such a write, they could have
 * different entries with the same index and term.
 *
 * @example
 * ```ts
 * const recovered = storage.recover();
 * const { write } = recoverQuorum({ id: 'n1', membership, recovered, survivors: ['n1'] });
 * await storage.save(write);
 * await storage.close();
 * ```
 */
export function recoverQuorum(options: QuorumRecoveryOptions): QuorumRecovery {
  const names = ['id', 'membership', 'recovered', 'survivors'];
  const { survivors, ...start } = parseKnown(options, 'options', names);
  const { id, recovered } = start;
  parseArray(survivors, 'survivors');
  if (parseObject(recovered, 'recovered').hardState === undefined)
    throw new InvalidArgumentError(
      `the storage of ${id} contains no data of the group: use the storage of another survivor`,
    );
  const state = createState({ ...start, seed: 0 });
  const before = state.membership;
  checkSurvivors(id, before, survivors);
  const after = nextMembership(before, votersAmong(before, survivors));
  const logEnd = { index: state.log.lastIndex, term: state.log.lastTerm };
  const entry = appendMembers(state, after);
  return { write: saveOf(state), before, after, logEnd, commitIndex: state.commitIndex, entry };
}

function checkSurvivors(id: NodeId, effective: Membership, survivors: readonly NodeId[]): void {
  const members = effective.members.map((member) => member.id);
  for (const [position, survivor] of survivors.entries()) {
    parseNodeId(survivor, 'survivor');
    if (!members.includes(survivor))
      throw new InvalidArgumentError(
        `survivor ${survivor} is not a member: the members are ${members.join(', ')}`,
      );
    if (survivors.indexOf(survivor) !== position)
      throw new InvalidArgumentError(`survivor ${survivor} is named twice`);
  }
  if (!survivors.includes(id))
    throw new InvalidArgumentError(`${id} is not one of the survivors: modify the storage of a survivor`);
  const result = new MajorityQuorum(effective).voteResult((voter) => survivors.includes(voter));
  if (result === 'won') {
    throw new InvalidArgumentError(
      `${survivors.join(', ')} are still a quorum: start them, and they will elect a leader without data loss`,
    );
  }
}

function votersAmong({ members }: Membership, survivors: readonly NodeId[]): readonly Member[] {
  return members
    .filter((member) => survivors.includes(member.id))
    .map((member) => ({ ...member, role: 'voter' }));
}

/** Appends the membership in a new term, which makes this log more up to date than those of the other survivors. */
function appendMembers(state: RaftState, members: Membership): LogPosition {
  state.term++;
  state.votedFor = undefined;
  state.hardStateChanged = true;
  const entry = { index: state.log.lastIndex + 1, term: state.term };
  state.log.append({ ...entry, kind: 'membership', data: encodeMembership(members) });
  return entry;
}

function saveOf(state: RaftState): DurableWrite {
  const save = takeSave(state);
  if (save === undefined) throw new InvalidArgumentError('there is nothing to save');
  return save;
}
