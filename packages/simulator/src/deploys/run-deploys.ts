/** Runs one simulation of real nodes whose lists of peers are changed node by node, under load and faults. */
import { type EngineMessage, Random, type StateMachine } from '@synod/core';
import { parseKnown, parseObject } from '@synod/core/toolkit';
import { loadEngine } from '@synod/node/internal';
import { checkCallsSettle, checkService } from '../cluster-checks.js';
import type { RuntimeRunOptions } from '../run-runtime.js';
import { RuntimeCluster } from '../runtime-cluster.js';
import { historyTooLong, type RuntimeClient, type RuntimeSubject } from '../runtime-subject.js';
import { type ScriptReport, World } from '../world.js';
import { DeployChecks } from './deploy-checks.js';
import { DeployOperator } from './deploy-operator.js';
import type { DeployScript } from './deploy-script.js';
import { WrongStates } from './wrong-states.js';

/** `RuntimeCluster` adds two spare nodes to this number, so the operator has seven machines. */
const machinesWithoutSpares = 5;
const clients = 2;
/** Time between two checks of all nodes, in virtual milliseconds. */
const checkMs = 50;

/**
 * Runs a script of deploys in virtual time. It checks that there is no second cluster and no lost write, that the voters
 * change only by agreement, and that each finished deploy ends with the listed voters.
 *
 * @param subject - The system under test. Its `engine` must be `'raft'` or `'paxos'`, and it must have no `transport`.
 * This ensures that the simulated nodes have addresses.
 * @returns The result. Violated rules are reported in it, not thrown.
 */
export async function runDeploys<Message extends EngineMessage, State extends StateMachine<Result>, Result>(
  script: DeployScript,
  subject: RuntimeSubject<Message, State, Result>,
  options: RuntimeRunOptions = {},
): Promise<ScriptReport<DeployScript>> {
  parseKnown(options, 'options', ['log']);
  parseObject(script, 'script');
  parseObject(subject, 'subject');
  // Load the engines' modules now, because a run in virtual time cannot wait for real file I/O.
  await Promise.all([loadEngine('raft'), loadEngine('paxos')]);
  const world = new World(options.log);
  const random = new Random(script.seed);
  const wrongStates = new WrongStates();
  const cluster = new RuntimeCluster(
    wrongStates.injectInto(subject),
    world,
    random.fork('runtime'),
    machinesWithoutSpares,
  );
  cluster.haveMembersChanged = true;
  for (const node of cluster.nodes) node.isOff = true;
  // Of two nodes, the one with the smaller id opens the connection. Vary the ids of the founders, so that a sole
  // founder is tested both when it opens connections and when it accepts them.
  const first = random.integer(0, cluster.nodes.length - script.nodes + 1);
  const founders = cluster.nodes.slice(first, first + script.nodes).map(({ id }) => id);
  const checks = new DeployChecks(cluster, founders);
  const operator = new DeployOperator(cluster, checks, wrongStates, script.faults, random.fork('founding'));
  const run = async () => {
    world.spawn(checkRepeatedly(cluster, checks));
    const working = Array.from({ length: clients }, (_, at) =>
      work(cluster, cluster.client(at, random.fork(`client ${at}`))),
    );
    for (const client of working) world.spawn(client);
    // The round `lostDisks` founds the cluster by itself, so that a disk can be lost during the founding.
    if (script.rounds[0]?.kind !== 'lostDisks') await operator.found();
    for (const { kind, seed } of script.rounds) await operator.run(kind, new Random(seed));
    // Let the clients run a little longer, so that their answers reveal any write that was lost in the last round.
    await world.pause(1000);
    cluster.phase = 'over';
    await checkCallsSettle(cluster, Promise.all(working));
    await checkService(cluster, random.fork('service'));
    const verdict = cluster.workload.checkHistory();
    // An undecided history could hide a violation, so the report counts it.
    if (verdict === historyTooLong) world.reach(verdict);
    else if (verdict !== undefined) world.fail('history', verdict);
  };
  await world.runUntil(run());
  return world.report(script, cluster.workload.answered(), 0);
}

async function checkRepeatedly({ world }: RuntimeCluster, checks: DeployChecks): Promise<never> {
  for (;;) {
    await world.pause(checkMs);
    checks.check();
  }
}

async function work({ workload, world }: RuntimeCluster, client: RuntimeClient): Promise<void> {
  while (client.phase !== 'over') {
    await workload.operate(client);
    await world.pause(client.random.integer(0, 600));
  }
}
