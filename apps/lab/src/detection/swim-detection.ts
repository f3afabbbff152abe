/** Measures the time until a crash is detected (SWIM §3.1 and §5), and until all members know about it. */
import { Random } from '@synod/core';
import { decodeSwimMessage, type SwimOptions } from '@synod/failure-detector';
import { SimulatedGroup } from '@synod/failure-detector/simulation';

/** Results of many crashes in groups of one size. Times are in protocol periods. */
export interface Detection {
  readonly members: number;
  /** Number of the period in which the first failing ping is sent. The first period after the crash is 1. */
  readonly firstPeriods: readonly number[];
  /** Time from the crash until the first suspicion. */
  readonly suspectedAfter: readonly number[];
  /** Time from the crash until the first member declares the crashed member dead. */
  readonly diedAfter: readonly number[];
  /** Time from the first declaration until the last member knows that the crashed member is dead. */
  readonly spreadIn: readonly number[];
}

const periodMs = 1000;

/**
 * Crashes a member in each of many groups.
 *
 * @param members - Size of the group.
 * @param trials - Number of crashes.
 * @param seed - First seed.
 * @param swim - Settings of all members.
 */
export function measureDetection(
  members: number,
  trials: number,
  seed: number,
  swim: Partial<SwimOptions> = {},
): Detection {
  const crashes = Array.from({ length: trials }, (_, trial) => crash(members, seed + trial, swim));
  return {
    members,
    firstPeriods: crashes.map(({ pingedMs }) => Math.ceil(pingedMs / periodMs)),
    suspectedAfter: crashes.map(({ suspectedMs }) => suspectedMs / periodMs),
    diedAfter: crashes.map(({ diedMs }) => diedMs / periodMs),
    spreadIn: crashes.map(({ diedMs, knownMs }) => (knownMs - diedMs) / periodMs),
  };
}

interface Crash {
  pingedMs: number;
  suspectedMs: number;
  diedMs: number;
  knownMs: number;
}

function crash(members: number, seed: number, swim: Partial<SwimOptions>): Crash {
  const unknown = Number.POSITIVE_INFINITY;
  const found: Crash = { pingedMs: unknown, suspectedMs: unknown, diedMs: unknown, knownMs: 0 };
  const crashed = 'm2';
  let crashedAtMs = unknown;
  let informed = 0;
  const group = new SimulatedGroup({
    seed,
    members,
    swim: { ...swim, syncEveryMs: 0, periodMs },
    onDatagram: (_from, to, bytes, atMs) => {
      if (to !== crashed || atMs < crashedAtMs || found.pingedMs < unknown) return;
      if (decodeSwimMessage(bytes).type === 'ping') found.pingedMs = atMs - crashedAtMs;
    },
    onEvent: (_member, event, atMs) => {
      if (event.type === 'suspected') found.suspectedMs = Math.min(found.suspectedMs, atMs - crashedAtMs);
      if (event.type !== 'died') return;
      found.diedMs = Math.min(found.diedMs, atMs - crashedAtMs);
      found.knownMs = atMs - crashedAtMs;
      informed++;
    },
  });
  // Run for a random time first, so that the members are at different positions in their probe rounds.
  group.run(2 * periodMs + new Random(seed).float() * periodMs * Math.min(members, 32));
  group.crash(crashed);
  crashedAtMs = group.nowMs;
  while (informed < members - 1) group.run(periodMs);
  return found;
}
