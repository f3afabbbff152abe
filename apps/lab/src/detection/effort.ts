/** Size of the experiments: large enough for stable results, or small for a test. */

/** Size of each experiment. */
export interface Effort {
  /** Hours of simulated heartbeats for each detector and each set of network conditions. */
  readonly heartbeatHours: number;
  /** Sizes of the groups whose members crash. */
  readonly groupSizes: readonly number[];
  /** Number of crashes for each group size. */
  readonly crashes: number;
  /** Sizes of the groups in which the spread of an update is measured. */
  readonly spreadSizes: readonly number[];
  /** Number of joining members for each size. */
  readonly newcomers: number;
  /** Number of periods in which messages are counted. */
  readonly loadPeriods: number;
  /** Size of the group with slow members, and numbers of slow members. */
  readonly slowGroup: number;
  readonly slowMembers: readonly number[];
  /** Durations of the slow members' pauses. */
  readonly pausesMs: readonly number[];
  /** Duration of each run, and number of runs. */
  readonly slowDurationMs: number;
  readonly slowRuns: number;
}

/** The size used for the guide. */
export const fullEffort: Effort = {
  heartbeatHours: 10,
  groupSizes: [4, 8, 16, 32, 64, 128],
  crashes: 200,
  spreadSizes: [8, 16, 32, 64, 128, 256, 512],
  newcomers: 5,
  loadPeriods: 100,
  slowGroup: 64,
  slowMembers: [4, 16],
  pausesMs: [4000, 16_000, 32_000],
  slowDurationMs: 180_000,
  slowRuns: 1,
};

/** The size used by a test. */
export const smallEffort: Effort = {
  heartbeatHours: 0.5,
  groupSizes: [8, 32],
  crashes: 20,
  spreadSizes: [8, 64],
  newcomers: 2,
  loadPeriods: 20,
  slowGroup: 24,
  slowMembers: [4],
  pausesMs: [16_000],
  slowDurationMs: 120_000,
  slowRuns: 1,
};
