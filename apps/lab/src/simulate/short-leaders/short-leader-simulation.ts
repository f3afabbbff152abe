/** Draws, runs and reduces the scripts of runs with short-lived leaders. */
import { Random } from '@synod/core';
import { parseArray, parseInteger, parseKnown } from '@synod/core/toolkit';
import { SimulationViolation } from '@synod/testing/simulation';
import { paxosSubject, raftSubject, type SimulationSubject } from '../engine-subjects.js';
import type { Outputs, Run, RunnableScript, RunOptions, Simulation } from '../simulation.js';
import { ShortLeaderRun } from './short-leader-run.js';

/** The seed of a run's conditions, and the seed of each round. */
interface Script {
  readonly seed: number;
  readonly rounds: readonly number[];
}

const roundsPerRun = 14;
/** A stepped cluster has only ticks. The report counts them as in the other simulation of the engine. */
const tickUs = 50_000;

/** Returns the simulation of an engine with short-lived leaders. */
export function shortLeaderSimulation({ engine }: RunOptions): Simulation {
  const subjectOf = engine === 'paxos' ? paxosSubject : raftSubject;
  const runnable = (script: Script): RunnableScript => ({
    faults: script.rounds.length,
    run: async (parts, outputs) => runScript(script, subjectOf(parts), outputs),
  });
  return {
    situations: ['leader removed itself', 'learner promoted', 'leadership transferred', 'snapshot installed'],
    draw: (seed) => runnable(drawScript(seed)),
    parse: (json) => runnable(parseScript(json)),
  };
}

function runScript(script: Script, subject: SimulationSubject, { log }: Outputs = {}): Run {
  const { seed, rounds } = script;
  const run = new ShortLeaderRun(seed, subject.engine, log);
  const violation = findViolation(run, rounds);
  const completed: Run = {
    result: {
      seed,
      rule: violation?.invariant,
      virtualUs: run.ticks * tickUs,
      traceHash: run.trace.digest(),
      events: run.events,
      answered: run.requests.answered,
      faults: run.faults.counts(),
      coverage: run.coverage.counts(),
    },
    script,
    explanation: `seed ${seed} violated ${violation?.message ?? 'no rule'}\n${JSON.stringify(script)}`,
    size: { node: run.ids.length, fault: rounds.length, request: run.requests.count },
    shrink: async () => {
      for (const round of rounds) {
        const smaller = runScript({ seed, rounds: rounds.filter((each) => each !== round) }, subject);
        if (smaller.result.rule === violation?.invariant) return await smaller.shrink();
      }
      return completed;
    },
  };
  return completed;
}

function findViolation(run: ShortLeaderRun, rounds: readonly number[]): SimulationViolation | undefined {
  try {
    for (const round of rounds) run.round(round);
    run.recover();
    return undefined;
  } catch (error) {
    return error instanceof SimulationViolation ? error : new SimulationViolation('engine', String(error));
  }
}

function drawScript(seed: number): Script {
  const random = new Random(seed).fork('rounds');
  return { seed, rounds: Array.from({ length: roundsPerRun }, () => random.uint32()) };
}

function parseScript(json: string): Script {
  const given: Script = JSON.parse(json);
  const { seed, rounds } = parseKnown(given, 'the script', ['seed', 'rounds']);
  return {
    seed: parseInteger(seed, 'seed', 0),
    rounds: parseArray(rounds, 'rounds').map((round) => parseInteger(round, 'a round', 0)),
  };
}
