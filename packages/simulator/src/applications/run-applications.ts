/** Runs one simulation of applications: faults under load, then recovery, then a shutdown of every process. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type EngineKind, InvalidArgumentError, Random } from '@synod/core';
import { loadEngine } from '@synod/node/internal';
import { ClusterRecorder } from '@synod/testing/simulation';
import { explainRun, reductionOf } from '../failed-run.js';
import { describeError, type LogListener, type ScriptReport, World } from '../world.js';
import { type Application, Deployment } from './deployment.js';
import { injectFault, shutDown } from './faults.js';
import { Globals } from './globals.js';
import { Holders } from './holders.js';
import { Progress } from './progress.js';
import { type ApplicationScript, hostNameOf, progressMsOf } from './script.js';
import { replaceSockets } from './sockets.js';
import { replaceSystem } from './system.js';

/** What the applications of one run share. */
export interface Stage {
  readonly deployment: Deployment;
  readonly progress: Progress;
  readonly holders: Holders;
  /** For choices that all processes must make alike. */
  readonly random: Random;
}

/** What to run, and what to keep of it. */
export interface ApplicationRunOptions {
  readonly engine: EngineKind;
  /** Called once for each run. Returns the application of all processes. */
  readonly createApplication: (stage: Stage) => Application;
  /** Least time from the end of the last fault to the shutdown, in milliseconds. Default: until all duties are done. */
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
  // A run cannot wait for real files.
  await loadEngine(engine);
  if (isRunning)
    throw new InvalidArgumentError('another simulation of applications is running: await it before the next');
  // Created first, because it keeps the real `nextTick` and `setImmediate`.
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
    // Callbacks that are pending, such as those of a test runner, would otherwise run as part of a simulated process.
    await nextTurn();
    replaceSystem(globals, deployment, recording);
    replaceSockets(globals, deployment);
    globals.install();
    await world.runUntil(run());
    // Node.js reports the last rejections only in a turn of the event loop.
    await nextTurn();
  } finally {
    globals.restore();
    process.off('unhandledRejection', onError);
    isRunning = false;
  }
  recording?.end();
  return world.report(script, progress.answered, recoveryMs);
}

/** Starts the applications, injects the faults, and waits until all are served. Returns the time of that last step. */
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
  // Calls that were on their way say nothing about the recovery.
  await world.pause(1000);
  // The checks name what is missing before this limit passes.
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
