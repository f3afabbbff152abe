/**
 * Invariants that must hold in every state of a cluster (Raft, figure 3). They also cover past leaders, votes and
 * applied entries.
 */
import { type EngineMessage, type Entry, type LogPosition, logStart } from '@synod/core';
import { check } from '../simulation/checks/violation.js';
import { isAtLeast } from '../simulation/cluster/simulated-disk.js';
import { isSameEntry } from '../stepped/disk-model.js';
import { type ExploredNode, written } from './explored-node.js';

/** A node with the state that the invariants compare. */
export interface CheckedNode<Message extends EngineMessage = EngineMessage> extends ExploredNode<Message> {
  /** The log after all writes, including those that are not durable yet. */
  readonly log: readonly Entry[];
}

/** Returns the log of a node after all its pending writes. */
export function writtenLog<Message extends EngineMessage>(node: ExploredNode<Message>): readonly Entry[] {
  let log = node.disk;
  for (const { write } of node.saves) if (write !== undefined) log = written(log, write);
  return log;
}

/** Checks all invariants of a cluster. */
export function checkCluster(nodes: readonly CheckedNode[], electsByLog: boolean): void {
  for (const [place, one] of nodes.entries())
    for (const other of nodes.slice(place + 1)) checkPair(one, other);
  const most = nodes.reduce((best, node) => (node.applied.length > best.applied.length ? node : best));
  const last = most.applied[most.applied.length - 1];
  if (last === undefined) return;
  checkDurable(most, nodes);
  checkLeaderCompleteness(most, nodes);
  if (electsByLog) checkNoRival(most, last, nodes);
}

function checkPair(one: CheckedNode, other: CheckedNode): void {
  for (const term of one.termsLed) {
    check(
      !other.termsLed.includes(term),
      'election safety',
      () => `${one.id} and ${other.id} both lead term ${term}`,
    );
  }
  for (let at = Math.min(one.applied.length, other.applied.length) - 1; at >= 0; at--) {
    check(
      isSameEntry(one.applied[at], other.applied[at]),
      'state machine safety',
      () =>
        `${one.id} applies an entry of term ${one.applied[at]?.term} at index ${at + 1}, where ${other.id} applies one of term ${other.applied[at]?.term}`,
    );
  }
  let common = Math.min(one.log.length, other.log.length) - 1;
  while (common >= 0 && one.log[common]?.term !== other.log[common]?.term) common--;
  for (let at = common; at >= 0; at--) {
    check(
      isSameEntry(one.log[at], other.log[at]),
      'log matching',
      () =>
        `the logs of ${one.id} and ${other.id} both have an entry of term ${one.log[common]?.term} at index ${common + 1}, but differ at index ${at + 1}`,
    );
  }
}

/** Every committed entry must be on the disks of a majority, because no disk loses data in this model. */
function checkDurable(most: CheckedNode, nodes: readonly CheckedNode[]): void {
  for (const { index, term } of most.applied) {
    const holders = nodes.filter(({ disk }) => disk[index - 1]?.term === term).length;
    check(
      2 * holders > nodes.length,
      'committed is durable',
      () =>
        `${most.id} applied index ${index} of term ${term}, which is on ${holders} of ${nodes.length} disks`,
    );
  }
}

/** The leader of the latest term must have all committed entries. */
function checkLeaderCompleteness(most: CheckedNode, nodes: readonly CheckedNode[]): void {
  const latest = Math.max(...nodes.map(({ termsLed }) => termsLed[termsLed.length - 1] ?? 0));
  for (const leader of nodes) {
    if (leader.status.role !== 'leader' || leader.status.term !== latest) continue;
    for (const { index, term } of most.applied) {
      check(
        leader.log[index - 1]?.term === term,
        'leader completeness',
        () =>
          `${leader.id} leads term ${latest} with an entry of term ${leader.log[index - 1]?.term ?? 'none'} at index ${index}, where ${most.id} applied an entry of term ${term}`,
      );
    }
  }
}

/** Checks that, given the logs on disk, a node that lacks the last committed entry cannot win an election (§5.4.3). */
function checkNoRival(most: CheckedNode, last: Entry, nodes: readonly CheckedNode[]): void {
  for (const rival of nodes) {
    if (rival.disk[last.index - 1]?.term === last.term) continue;
    const end = endOf(rival.disk);
    const supporters = nodes.filter(({ disk }) => isAtLeast(end, endOf(disk))).length;
    check(
      2 * supporters <= nodes.length,
      'leader completeness',
      () =>
        `${most.id} applied index ${last.index} of term ${last.term}; ${rival.id} does not have it and could still be elected, with a log that ends at index ${end.index} of term ${end.term}`,
    );
  }
}

function endOf(disk: readonly Entry[]): LogPosition {
  return disk[disk.length - 1] ?? logStart;
}
