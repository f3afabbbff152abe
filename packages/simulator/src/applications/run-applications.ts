/** Runs one simulation of applications: faults under load, then recovery, then a shutdown of every process. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type EngineKind, InvalidArgumentError, Random } from '@synod/core';
import { loadEngine } from '@synod/node/internal';
import { ClusterRecorder } from '@synod/testing/simulation';
import { explainRun, reductionOf } from '../failed-run.js';
import { describeError, type LogListener, type ScriptReport, World } from '../world.js';
import { replaceClocks } from './clocks.js';
import { type Application, Deployment } from './deployment.js';
import { injectFault, shutDown } from './faults.js';
import { Globals } from './globals.js';
import { Holders } from './holders.js';
import { Progress } from './progress.js';
import { replaceRandomness } from './randomness.js';
import { type ApplicationScript, hostNameOf, progressMsOf } from './script.js';
import { replaceSockets } from './sockets.js';
import { replaceSystem } from './system.js';
import { replaceTimers } from './timers.js';

/** What the applications of one run share. */
export interface Stage {
  readonly deployment: Deployment;
  readonly progress: Progress;
  readonly holders: Holders;
  /** Source of the random choices that must be the same in all processes. */
  readonly random: Random;
}

/** Options of `runApplications`. */
export interface ApplicationRunOptions {
  readonly engine: EngineKind;
  /** Called once for each run. Returns the application of all processes. */
  readonly createApplication: (stage: Stage) => Application;
  /** Minimum time from the last fault's end to the shutdown, in milliseconds. Default: only wait for recovery. */
  readonly calmMs?: number | undefined;
  /** Receives the log of the run, line by line. */
  readonly log?: LogListener | undefined;
  /** Receives the recording of all engines, block by block. */
  readonly record?: ((block: Uint8Array) => void) | undefined;
}

/** Result of a run. */
export type ApplicationReport = ScriptReport<ApplicationScript>;

/** Time between two checks of the progress, in milliseconds. */
const checkMs = 250;
let isRunning = false;

/**
 * Runs a script in virtual time. Violated rules are reported in the result, not thrown.
 *
 * @throws InvalidArgumentError while another run is in progress in this thread, because a run replaces global functions.
 */
export async function runApplications(
  script: ApplicationScript,
  { engine, createApplication, calmMs = 0, log, record }: ApplicationRunOptions,
): Promise<ApplicationReport> {
  // Load the engine's module now, because a run in virtual time cannot wait for real file I/O.
  await loadEngine(engine);
  if (isRunning)
    throw new InvalidArgumentError('another simulation of applications is running: await it before the next');
  // Create the `World` before replacing the globals, because it captures the real `nextTick` and `setImmediate`.
  const world = new World(log);
  const random = new Random(script.seed);
  const deployment = new Deployment(world, script, engine, random.fork('deployment'));
  const progress = new Progress(deployment);
  const holders = new Holders(deployment);
  const stage = { deployment, progress, holders, random: random.fork('stage') };
  deployment.application = createApplication(stage);
  const recording = record && new ClusterRecorder({ write: record, nowUs: () => world.nowUs });
  const globals = new Globals(world);
  const onError = (error: unknown) => world.fail('no uncaught exception', describeError(error));
  let recoveryMs = 0;
  const run = async () => {
    recoveryMs = await injectFaults(stage);
    await world.pause(Math.max(0, calmMs - recoveryMs));
    await shutDownAll(deployment);
  };
  isRunning = true;
  process.on('unhandledRejection', onError);
  try {
    // Let pending callbacks run now, such as a test runner's, so that they do not run as part of a simulated process.
    await nextTurn();
    replaceSystem(globals, deployment, recording);
    replaceSockets(globals, deployment);
    replaceTimers(globals);
    replaceClocks(globals, world);
    replaceRandomness(globals);
    globals.install();
    await world.runUntil(run());
    // Wait one more turn of the event loop, so that Node.js reports the last unhandled rejections.
    await nextTurn();
  } finally {
    globals.restore();
    process.off('unhandledRejection', onError);
    isRunning = false;
  }
  recording?.end();
  return world.report(script, progress.answered, recoveryMs);
}

/** Starts the applications, injects the faults, and waits for recovery. Returns the recovery time in milliseconds. */
async function injectFaults({ deployment, progress, holders }: Stage): Promise<number> {
  const { world, script, hosts } = deployment;
  const check = () => {
    progress.check();
    holders.check();
    world.after(checkMs * 1000, check);
  };
  for (const host of hosts) deployment.start(host);
  check();
  await Promise.all(
    script.faults.map((fault) => world.pause(fault.atMs).then(() => injectFault(deployment, fault))),
  );
  const endedMs = world.nowMs;
  // Ignore the first second, because calls that were already in flight do not show that the cluster has recovered.
  await world.pause(1000);
  // This time limit is only a fallback: `progress.check` usually fails earlier, with a more specific message.
  const whyNot = () => !progress.areAllServed(endedMs + 1000) && 'not every application is served';
  await world.until('progress', whyNot, 2 * progressMsOf(script));
  return world.nowMs - endedMs;
}

/** Shuts the clients down, and then all nodes at once. */
async function shutDownAll(deployment: Deployment): Promise<void> {
  const { world, hosts, nodes } = deployment;
  world.log('', () => 'all processes shut down');
  for (const host of hosts) host.keptDown++;
  for (const group of [hosts.slice(nodes.length), nodes]) {
    deployment.changed(group === nodes ? nodes : []);
    await Promise.all(group.map((host) => shutDown(deployment, host)));
  }
}

/** Removes faults from a failing run as long as the same rule is violated, and returns the smallest run. */
export async function shrinkApplications(
  failing: ApplicationReport,
  run: (script: ApplicationScript) => Promise<ApplicationReport>,
  runsMax = 40,
): Promise<ApplicationReport> {
  const reduction = reductionOf(failing, run, runsMax);
  const early = failing.script.faults.filter(({ atMs }) => atMs <= (failing.finding?.atMs ?? 0));
  if (early.length < failing.script.faults.length)
    await reduction.attempt({ ...failing.script, faults: early });
  await reduction.removeFaults(1);
  for (let clients = failing.script.clients - 1; clients >= 0; clients--)
    if (!(await reduction.attempt({ ...reduction.smallest.script, clients }))) break;
  return reduction.smallest;
}

/** Describes a run: the violated rule with its time, and the script with one line for each fault. */
export function explainApplications(run: ApplicationReport): string {
  const { product, nodes, clients, ttlMs, faults } = run.script;
  const cluster = `${nodes} nodes with a ${product}, ${clients} clients, a TTL of ${ttlMs} ms, ${faults.length} faults`;
  return explainRun(run, cluster, ({ kind, target }) =>
    typeof target === 'string' ? `the ${target}` : hostNameOf(run.script, kind, target),
  );
}
