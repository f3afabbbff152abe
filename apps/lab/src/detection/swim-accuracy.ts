/**
 * Measures how often healthy members are declared dead because of slow members (Lifeguard §V). A slow member
 * processes incoming messages too late, so it wrongly concludes that their senders have failed.
 */
import { Random } from '@synod/core';
import type { SwimOptions } from '@synod/failure-detector';
import { SimulatedGroup } from '@synod/failure-detector/simulation';

/** Settings to compare. */
export interface Configuration {
  readonly name: string;
  readonly swim: Partial<SwimOptions>;
  /**
   * Whether slow members pause completely, including their timers. By default, as in the paper, their messages are
   * delayed but their timers keep running.
   */
  readonly pausesCompletely?: boolean;
}

/** Parameters of the slow members. */
export interface Slowness {
  readonly members: number;
  /** Number of slow members. */
  readonly slow: number;
  /** Duration of each slow phase. */
  readonly pauseMs: number;
  /** Duration of the normal phase between two slow ones. */
  readonly runMs: number;
  readonly durationMs: number;
}

/** How often healthy members were declared dead. */
export interface FalsePositives {
  /**
   * Number of times that any member marked a healthy member as dead. As in the paper, the count includes deaths that a
   * member learned of by gossip.
   */
  readonly byAnyone: number;
  /** Number of times that a healthy member marked another healthy member as dead. */
  readonly byHealthy: number;
  /** Total number of messages. */
  readonly messages: number;
}

const off = { suspicionMaxMultiplier: 1, localHealthMax: 0, buddySystem: false } as const;

/**
 * Plain SWIM, SWIM with each of Lifeguard's extensions, and SWIM with all of them. As in the paper, the minimum
 * suspicion timeout in a group of n members is 5 × max(1, log10(n)) protocol periods.
 */
export const configurations: readonly Configuration[] = [
  { name: 'SWIM without suspicion', swim: { ...off, suspicionMultiplier: 0 } },
  { name: 'SWIM', swim: { ...off, suspicionMultiplier: 5 } },
  { name: 'with local health (LHA-Probe)', swim: { ...off, suspicionMultiplier: 5, localHealthMax: 8 } },
  {
    name: 'with shrinking suspicion (LHA-Suspicion)',
    swim: { ...off, suspicionMultiplier: 5, suspicionMaxMultiplier: 6 },
  },
  { name: 'with buddy system', swim: { ...off, suspicionMultiplier: 5, buddySystem: true } },
  {
    name: 'Lifeguard: all three',
    swim: { suspicionMultiplier: 5, suspicionMaxMultiplier: 6, localHealthMax: 8 },
  },
  {
    name: 'SWIM, slow processes paused completely',
    swim: { ...off, suspicionMultiplier: 5 },
    pausesCompletely: true,
  },
];

/**
 * Runs a group with slow members.
 *
 * @param configuration - Settings of all members.
 * @param slowness - Parameters of the slow members.
 * @param seed - Seed of the run.
 */
export function measureFalsePositives(
  configuration: Configuration,
  slowness: Slowness,
  seed: number,
): FalsePositives {
  const random = new Random(`${seed}/pauses`);
  const slow = new Set(Array.from({ length: slowness.slow }, (_, position) => `m${position + 1}`));
  let byAnyone = 0;
  let byHealthy = 0;
  const group = new SimulatedGroup({
    seed,
    members: slowness.members,
    swim: configuration.swim,
    onEvent: (member, event) => {
      if (event.type !== 'died' || slow.has(event.member)) return;
      byAnyone++;
      if (!slow.has(member)) byHealthy++;
    },
  });
  const resumes = [...slow].map((id) => ({
    id,
    pauseAtMs: random.float() * (slowness.pauseMs + slowness.runMs),
  }));
  const stepMs = 100;
  for (let now = 0; now < slowness.durationMs; now += stepMs) {
    for (const member of resumes) {
      if (now < member.pauseAtMs) continue;
      if (configuration.pausesCompletely) group.pause(member.id, slowness.pauseMs);
      else group.delayMessages(member.id, slowness.pauseMs);
      member.pauseAtMs += slowness.pauseMs + slowness.runMs;
    }
    group.run(stepMs);
  }
  return { byAnyone, byHealthy, messages: [...group.sent.values()].reduce((sum, count) => sum + count, 0) };
}
