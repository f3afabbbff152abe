/**
 * Commands on which state machines throw, and the reaction of the operators. If a command throws on every replica, even
 * after a restart, all nodes are restarted with `skipCommands`. If it throws once on one replica, as when memory runs
 * out, that node is restarted without skipping the command. If an operator makes this node skip the command by mistake,
 * the node must refuse.
 */
import type { GroupId, LogIndex, LogPosition, NodeId } from '@synod/core';

/** On which nodes a state machine throws on a command, and whether an operator skips the command by mistake. */
export type ThrowReason = 'everywhere' | 'once' | 'once, skipped by mistake';

interface ThrowingCommand {
  readonly group: GroupId;
  readonly index: LogIndex;
  /** The only node that throws; `undefined` for all. */
  readonly node: NodeId | undefined;
  readonly isSkippedByMistake: boolean;
  hasThrown: boolean;
}

/** All commands of a cluster on which state machines throw. */
export class ThrowingCommands {
  readonly #commands: ThrowingCommand[] = [];
  readonly #skips = new Map<GroupId, LogPosition[]>();

  /**
   * Makes state machines throw on a command.
   *
   * @param group - Group of the command.
   * @param index - Index of the command.
   * @param node - The node that throws, only once; `undefined` if all nodes always throw.
   * @param isSkippedByMistake - Whether an operator then makes this node skip the command.
   */
  add(group: GroupId, index: LogIndex, node?: NodeId, isSkippedByMistake = false): void {
    // At most one fault for each command, so that the cause of an exception is unambiguous.
    if (this.#find(group, index) !== undefined) return;
    this.#commands.push({ group, index, node, isSkippedByMistake, hasThrown: false });
  }

  /** Returns whether the state machine of a node must throw on a command now. */
  throwsAt(group: GroupId, index: LogIndex, node: NodeId): boolean {
    const command = this.#find(group, index);
    if (command === undefined || (command.node ?? node) !== node) return false;
    if (command.node !== undefined && command.hasThrown) return false;
    command.hasThrown = true;
    return true;
  }

  /** Returns why a state machine threw on a command; `undefined` if no fault was injected. */
  reasonOf(group: GroupId, index: LogIndex): ThrowReason | undefined {
    const command = this.#find(group, index);
    if (command?.hasThrown !== true) return undefined;
    if (command.node === undefined) return 'everywhere';
    return command.isSkippedByMistake ? 'once, skipped by mistake' : 'once';
  }

  /** Makes every replica that is opened from now on skip a command. */
  skip(group: GroupId, at: LogPosition): void {
    const skips = this.skipsOf(group);
    if (!skips.some(({ index }) => index === at.index)) this.#skips.set(group, [...skips, at]);
  }

  /** Returns the commands that the replicas of a group skip. */
  skipsOf(group: GroupId): LogPosition[] {
    return this.#skips.get(group) ?? [];
  }

  #find(group: GroupId, index: LogIndex): ThrowingCommand | undefined {
    return this.#commands.find((each) => each.group === group && each.index === index);
  }
}
