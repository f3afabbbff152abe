/**
 * Runs a script: first the fault injection phase, then the recovery phase. In the recovery phase, all faults end and
 * only a bare majority of the nodes remains. A leader must be elected, every client must get an answer, and all states
 * must become equal.
 */

import { type EngineMessage, Random, type StateMachine } from '@synod/core';
import type { RecorderOptions } from '@synod/core/recording';
import { parseKnown, parseObject } from '@synod/core/toolkit';
import { check, type InvariantName, SimulationViolation } from './checks/violation.js';
import { Faults } from './cluster/faults.js';
import { SimulatedCluster } from './cluster/simulated-cluster.js';
import type { SimulatedNode } from './cluster/simulated-node.js';
import { ClusterRecorder } from './cluster-recorder.js';
import type { EventQueue } from './event-queue.js';
import type { Script } from './scripts/script.js';
import type { RunOptions, Subject } from './subject.js';

/** A violated invariant. */
export interface Finding {
  /** Name of the invariant. */
  readonly invariant: InvariantName;
  /** Description of the violation. */
  readonly message: string;
  /** Virtual time in microseconds. */
  readonly atUs: number;
}

/** What every simulation counts, in one run or in a batch of them. */
export interface RunCounts {
  /** Number of events. */
  readonly events: number;
  /** Number of client requests that were answered. */
  readonly answered: number;
  /** Number of injected faults, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** Number of times that each situation was reached, by name. */
  readonly coverage: Readonly<Record<string, number>>;
}

/** Result of a run. It counts only the faults that took effect. */
export interface RunReport extends RunCounts {
  /** The script that was run. */
  readonly script: Script;
  /** The violation; `undefined` when all invariants held. */
  readonly finding: Finding | undefined;
  /** Digest of all events. The same script with the same code always has the same digest. */
  readonly traceHash: string;
  /** Elapsed virtual time in microseconds. */
  readonly virtualUs: number;
  /** Number of client requests. */
  readonly requests: number;
  /** Number of committed entries. */
  readonly committed: number;
  /** Number of terms that had a leader. */
  readonly leaderTerms: number;
}

/** Time limit for electing a leader in the recovery phase, in ticks. */
const leaderTicksMax = 600;
/** Number of ticks of normal operation after the election in the recovery phase. */
const workTicks = 200;
/** Time limit for answering all requests in the recovery phase, in ticks. */
const restTicksMax = 4_000;

/**
 * Runs a script.
 *
 * @returns The result. A violation is reported in the result instead of being thrown.
 */
export function runScript<Message extends EngineMessage, Machine extends StateMachine<Output>, Input, Output>(
  script: Script,
  subject: Subject<Message, Machine, Input, Output>,
  options: RunOptions<Message> = {},
): RunReport {
  parseKnown(options, 'options', ['onInput']);
  parseObject(script, 'script');
  parseObject(subject, 'subject');
  // The cluster passes on only messages of the subject's engine.
  const cluster = new SimulatedCluster(script, subject, options as RunOptions<EngineMessage>);
  const faults = new Faults(cluster);
  let finding: Finding | undefined;
  try {
    cluster.start();
    faults.plan(script.steps);
    untilTime(cluster.queue, script.ticks * script.conditions.tickUs);
    if (script.recovers) recover(cluster, faults);
    const violation = cluster.subject.workload.checkHistory?.(cluster.history);
    check(violation === undefined, 'history', () => violation ?? '');
  } catch (error) {
    if (!(error instanceof SimulationViolation)) throw error;
    finding = { invariant: error.invariant, message: error.message, atUs: cluster.queue.nowUs };
  }
  return report(cluster, faults, finding);
}

/** Executes events until a time, or until a condition holds. Returns whether the condition holds. */
function untilTime(queue: EventQueue, untilUs: number, reached: () => boolean = () => false): boolean {
  while (!reached()) if (!queue.runNext(untilUs)) return reached();
  return true;
}

function recover(cluster: SimulatedCluster, faults: Faults): void {
  const { queue, nodes, script } = cluster;
  faults.end();
  cluster.limitLatencies();
  const random = new Random(script.seed).fork('calm');
  const candidates = chooseSurvivors(cluster, random);
  for (const node of nodes) {
    if (candidates.includes(node)) continue;
    node.stop('crashed');
    node.state = 'lost';
  }
  for (const node of candidates) if (node.state === 'down') node.start();
  const beganUs = queue.nowUs;
  const within = (ticks: number, reached: () => boolean) =>
    untilTime(queue, beganUs + ticks * script.conditions.tickUs, reached);
  check(
    within(leaderTicksMax, () => cluster.nodeAt('leader') !== undefined),
    'liveness',
    () => `no leader was elected within ${leaderTicksMax} ticks of the recovery phase`,
  );
  // Run normally for a while, then stop the clients from sending new requests.
  const { coverage } = cluster;
  const termBefore = cluster.nodeAt('leader')?.term;
  const campaignsBefore = coverage.count('removed node campaigned');
  within((queue.nowUs - beganUs) / script.conditions.tickUs + workTicks, () => false);
  if (
    coverage.count('removed node campaigned') > campaignsBefore &&
    cluster.nodeAt('leader')?.term === termBefore
  )
    coverage.reach('removed node caused no election');
  cluster.isOpen = false;
  check(
    within(restTicksMax, () => cluster.clients.every((client) => !client.isWaiting)),
    'liveness',
    () => `a client has no answer after ${restTicksMax} ticks of the recovery phase`,
  );
  const members = () => {
    const membership = cluster.nodeAt('leader')?.status()?.membership;
    return candidates.filter(({ id }) => membership?.members.some((member) => member.id === id));
  };
  const haveAppliedSameIndex = () => {
    const [first, ...others] = members();
    return first !== undefined && others.every((node) => node.applied.index === first.applied.index);
  };
  check(
    within(restTicksMax + leaderTicksMax, haveAppliedSameIndex),
    'liveness',
    () =>
      `members have applied different numbers of entries at the end of the recovery phase: ${members()
        .map((node) => `${node.id} through ${node.applied.index}`)
        .join(', ')}`,
  );
  // Check only the current members, because a removed node may never receive the answer.
  check(
    ![...cluster.requestedChanges].some(({ node }) => members().some(({ id }) => id === node)),
    'liveness',
    () => 'a request for a membership change was never answered',
  );
  // A new leader completes the membership change that its predecessor started (Raft §6).
  check(
    cluster.nodeAt('leader')?.status()?.membership.outgoingVoters.length === 0,
    'liveness',
    () => 'the membership is still joint at the end of the recovery phase',
  );
  const digests = members().map((node) => node.applied.digest());
  check(
    digests.every((digest) => digest === digests[0]),
    'equal states',
    () => 'nodes that applied the same entries have different states at the end of the recovery phase',
  );
}

/**
 * Selects the nodes that keep running in the recovery phase: a minimal set that contains a quorum of every active
 * membership. Only nodes with intact disks qualify. Also keeps about half of the non-voters, because learners must
 * catch up and removed nodes must not disrupt the group.
 */
function chooseSurvivors(cluster: SimulatedCluster, random: Random): readonly SimulatedNode[] {
  let survivors = cluster.nodes.filter((node) => node.isIntact);
  const order = [...survivors];
  while (order.length > 0) {
    const [node] = order.splice(random.integer(0, order.length), 1);
    if (node === undefined || (!cluster.mayVote(node.id) && random.chance(0.5))) continue;
    const rest = survivors.filter((other) => other !== node);
    if (cluster.hasQuorum((other) => rest.includes(other))) survivors = rest;
  }
  return survivors;
}

function report(cluster: SimulatedCluster, faults: Faults, finding: Finding | undefined): RunReport {
  const { script, queue, history, ledger } = cluster;
  for (const node of cluster.nodes) for (const digit of node.fingerprint()) queue.trace(digit.charCodeAt(0));
  return {
    script,
    finding,
    traceHash: queue.traceHash(),
    virtualUs: queue.nowUs,
    events: queue.ran,
    requests: history.length,
    answered: history.filter(({ returnedAt }) => returnedAt < Number.POSITIVE_INFINITY).length,
    committed: ledger.highestCommitted,
    leaderTerms: ledger.leaderTerms,
    faults: faults.injected.counts(),
    coverage: cluster.coverage.counts(),
  };
}

/** Destination of a recording, and the virtual time between its fingerprints. */
export type RecordingOptions = Pick<RecorderOptions<EngineMessage>, 'write' | 'checkEveryUs'>;

/**
 * Runs a script and records each engine's initial state and all its inputs, in the format of `@synod/core/recording`,
 * which real nodes also write. A recording can be replayed without the simulator.
 *
 * @param recording - Destination of the recording.
 * @returns The report, which is the same as without a recording.
 *
 * @example
 * ```ts
 * const blocks: Uint8Array[] = [];
 * recordScript(drawScript(7), subject, { write: (block) => blocks.push(block) });
 * ```
 */
export function recordScript<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(script: Script, subject: Subject<Message, Machine, Input, Output>, recording: RecordingOptions): RunReport {
  parseObject(script, 'script');
  parseObject(subject, 'subject');
  parseObject(recording, 'recording');
  const { engine } = subject;
  const errors: unknown[] = [];
  let atUs = 0;
  const recorder = new ClusterRecorder({
    ...recording,
    nowUs: () => atUs,
    onError: (error) => errors.push(error),
  });
  const create: typeof engine.create = (...given) => recorder.watch(engine.create(...given), engine.codec);
  const onInput = (nowUs: number) => {
    atUs = nowUs;
  };
  const report = runScript(script, { ...subject, engine: { ...engine, create } }, { onInput });
  recorder.end();
  if (errors.length > 0) throw errors[0];
  return report;
}
