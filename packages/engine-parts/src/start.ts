/** Checks and defaults for the options that an engine starts with: node id, founding members and recovered state. */

import {
  checkMembership,
  createMembership,
  type EngineStart,
  InvalidArgumentError,
  logStart,
  type Membership,
  type RecoveredState,
  type Term,
} from '@synod/core';
import {
  copyEntries,
  copyMembership,
  describeValue,
  type Founders,
  invariant,
  parseArray,
  parseChoice,
  parseInteger,
  parseKnown,
  parseNodeId,
  type StartOptions,
} from '@synod/core/toolkit';
import { field } from './inputs.js';
import { copySnapshotMeta } from './memberships.js';
import { withoutProposal } from './requests.js';

const sharedNames = [
  ...['id', 'members', 'membership', 'recovered', 'seed', 'limits', 'savesInFlightMax'],
  ...['sharesBytes', 'hostChecksGroup'],
  ...['electionTicks', 'electionSpreadTicks', 'heartbeatTicks', 'saveTicksMax', 'priority', 'lease'],
  ...['entryBytesMax', 'saveBytesMax', 'bytesInFlightMax', 'uncommittedBytesMax', 'pendingReadsMax'],
  ...['retainedEntries', 'retainedBytes', 'promotionLagEntriesMax'],
];

/**
 * Checks the names of an engine's options, and applies the defaults of {@link StartOptions}.
 *
 * @param ownNames - The options that only this engine has.
 * @throws InvalidArgumentError when an option is unknown or invalid.
 */
export function resolveStart(options: StartOptions, ownNames: readonly string[]): EngineStart {
  const { id, seed = id, recovered } = parseKnown(options, 'options', [...sharedNames, ...ownNames]);
  const sharesBytes = parseChoice(options.sharesBytes ?? false, 'sharesBytes', [true, false]);
  return {
    id: parseNodeId(id, 'id'),
    seed,
    savesInFlightMax: parseInteger(options.savesInFlightMax ?? 1, 'savesInFlightMax', 1),
    sharesBytes,
    hostChecksGroup: parseChoice(options.hostChecksGroup ?? false, 'hostChecksGroup', [true, false]),
    membership: resolveFounders(options),
    recovered:
      recovered === undefined ? { discarded: logStart, entries: [] } : checkRecovered(recovered, sharesBytes),
  };
}

/**
 * Returns the checked founding membership. The ids are sorted, so that all nodes give each member the same number (its
 * ordinal). Paxos ballots contain this number, so two nodes that claimed the same number could issue the same ballot.
 *
 * @throws InvalidArgumentError unless exactly one of `members` and `membership` is given.
 */
export function resolveFounders({ members, membership }: Founders): Membership {
  if (members === undefined && membership !== undefined) return copyMembership(checkMembership(membership));
  if (membership !== undefined)
    throw new InvalidArgumentError('members and membership are both given: omit one');
  return createMembership([...parseArray(members, 'members')].sort());
}

function checkRecovered(recovered: RecoveredState, sharesBytes: boolean): RecoveredState {
  // Reject unknown fields, because a misspelled `hardState` would silently start the engine without its votes.
  const names = ['hardState', 'discarded', 'entries', 'snapshot', 'identity', 'damage'];
  const { discarded, entries, hardState, snapshot } = parseKnown(recovered, 'recovered', names);
  if (discarded === undefined)
    throw new InvalidArgumentError(
      `recovered is ${describeValue(recovered)} without the field discarded: pass what a storage has recovered, such as state.recover() of a DurableState`,
    );
  field.position(discarded, 'recovered.discarded');
  field.entries(entries, 'recovered.entries');
  if (hardState !== undefined) field.bytes(hardState, 'recovered.hardState');
  if (snapshot !== undefined) field.snapshot(snapshot, 'recovered.snapshot');
  invariant(
    (snapshot?.index ?? 0) >= discarded.index,
    `a snapshot must cover the discarded entries up to ${discarded.index}: set recovered.snapshot to the metadata of the newest stored snapshot. If that is lost, add the node again with a new id`,
  );
  return {
    ...recovered,
    entries: (sharesBytes ? entries : copyEntries(entries)).map(withoutProposal),
    ...(snapshot && { snapshot: copySnapshotMeta(snapshot) }),
  };
}

/**
 * Whether a node has taken part in its group. Until it has, nothing depends on its founders and its quorum rule, so a
 * mistake in them can be corrected.
 *
 * @param term - The saved term or promised ballot.
 */
export function hasTakenPart({ entries, snapshot, damage }: RecoveredState, term: Term): boolean {
  return term > 0 || entries.length > 0 || snapshot !== undefined || damage !== undefined;
}
