/** Ranges and defaults of the timing and limits that all engines have. */

import { type EngineTiming, InvalidArgumentError } from '@synod/core';
import {
  type EngineSizes,
  type LeaseBound,
  parseInteger,
  parseKnown,
  type Resolved,
  type SharedLimits,
  withoutUndefined,
} from '@synod/core/toolkit';

/** Validated limits with all defaults applied. */
export type SharedSettings = Resolved<Omit<SharedLimits, 'lease' | 'electionSpreadTicks'>> & {
  readonly lease: LeaseBound | undefined;
  readonly electionSpreadTicks: number | undefined;
  /** Maximum bytes of entry data that this node can store and send. */
  readonly dataBytesMax: number;
};

/** The highest priority: nodes with it campaign first. */
export const priorityMax = 10;

const mebibyte = 1024 * 1024;

/**
 * Validates the timing and applies defaults.
 *
 * @throws InvalidArgumentError when a value is out of range, or an election timeout is too short for the heartbeats.
 */
function resolveTiming({ electionTicks, heartbeatTicks }: EngineTiming): Resolved<EngineTiming> {
  const timing = {
    electionTicks: parseInteger(electionTicks ?? 10, 'electionTicks', 3, 100_000),
    heartbeatTicks: parseInteger(heartbeatTicks ?? 2, 'heartbeatTicks', 1, 100_000),
  };
  if (timing.electionTicks < 3 * timing.heartbeatTicks) {
    throw new InvalidArgumentError(
      `electionTicks is ${timing.electionTicks}: it must be at least 3 times heartbeatTicks (${timing.heartbeatTicks}), ` +
        'otherwise one or two lost heartbeats start an election',
    );
  }
  return timing;
}

/**
 * Validates the options that all engines have, except the sizes, and applies defaults.
 *
 * @throws InvalidArgumentError naming the first option that is out of range.
 */
export function resolveSharedLimits(
  limits: SharedLimits,
): Omit<SharedSettings, keyof EngineSizes | 'dataBytesMax'> {
  const { lease, electionSpreadTicks } = limits;
  const { electionTicks, heartbeatTicks } = resolveTiming(limits);
  return {
    electionTicks,
    heartbeatTicks,
    electionSpreadTicks:
      electionSpreadTicks === undefined
        ? undefined
        : parseInteger(electionSpreadTicks, 'electionSpreadTicks', 1, 100_000),
    bytesInFlightMax: parseInteger(limits.bytesInFlightMax ?? 8 * mebibyte, 'bytesInFlightMax', 1),
    pendingReadsMax: parseInteger(limits.pendingReadsMax ?? 100_000, 'pendingReadsMax', 1),
    retainedEntries: parseInteger(limits.retainedEntries ?? 5000, 'retainedEntries', 0),
    retainedBytes: parseInteger(limits.retainedBytes ?? 32 * mebibyte, 'retainedBytes', 0),
    promotionLagEntriesMax: parseInteger(limits.promotionLagEntriesMax ?? 1000, 'promotionLagEntriesMax', 0),
    priority: parseInteger(limits.priority ?? priorityMax, 'priority', 0, priorityMax),
    saveTicksMax: parseInteger(limits.saveTicksMax ?? 4 * electionTicks, 'saveTicksMax', 1),
    lease:
      lease === undefined
        ? undefined
        : {
            driftTicks: parseInteger(
              parseKnown(lease, 'lease', ['driftTicks']).driftTicks,
              'lease.driftTicks',
              2,
              electionTicks - 1,
            ),
          },
  };
}

/**
 * Returns the settings with new timing.
 *
 * @param timing - The values to change.
 * @throws InvalidArgumentError when the timing is out of range, or when it would change `electionTicks` while leases
 *   are on.
 */
export function withTiming<Settings extends SharedSettings>(
  settings: Settings,
  timing: EngineTiming,
): Settings {
  const resolved = resolveTiming({ ...settings, ...withoutUndefined(timing) });
  if (settings.lease !== undefined && resolved.electionTicks !== settings.electionTicks) {
    throw new InvalidArgumentError(
      `electionTicks is ${settings.electionTicks} and cannot become ${resolved.electionTicks} while ` +
        'leases are on: all nodes must use the same value, so stop all nodes before you start one with the new value',
    );
  }
  return { ...settings, ...resolved };
}
