/**
 * Generates the triggered faults of a seed: faults that fire after an event, such as an election, instead of at a fixed
 * time. Half of them are random combinations. The others follow known bugs of consensus implementations: leaders that
 * fail before they replicate, voters that crash between vote and response, messages of one term that arrive in another,
 * and leaders that are paused during the next election. The target `'it'` means the node on which the event occurred.
 *
 * Each exported function takes a random stream that nothing else uses, the ids of the nodes, and the duration of the
 * fault injection phase (`untilUs`).
 */
import type { NodeId, Random } from '@synod/core';
import { drawPlan, type NodesOfScript, pick } from '../drawing.js';
import {
  eachOf,
  type PlainFault,
  type ScriptStep,
  type Target,
  type Trigger,
  type TriggeredFault,
} from './script.js';

const second = 1_000_000;
const millisecond = 1_000;

/**
 * Draws the triggered faults of a run.
 *
 * @param countMax - Maximum number of draws, each of which adds up to three triggered faults; 0 for none.
 */
export function drawTriggeredFaults(
  random: Random,
  ids: readonly NodeId[],
  untilUs: number,
  countMax: number,
): readonly ScriptStep[] {
  const steps: ScriptStep[] = [];
  const count = countMax === 0 ? 0 : random.integer(1, countMax + 1);
  for (let number = 0; number < count; number++) {
    const rules = random.chance(0.5) ? [drawRandomRule(random, ids)] : drawKnown(random, ids);
    for (const { when, afterUs, fault } of rules) {
      const triggered: TriggeredFault = {
        type: 'triggered',
        when,
        each: pick(random, eachOf[when]),
        times: pick(random, [1, 5, 30]),
        afterUs: Math.floor(random.float() * afterUs),
        forUs: untilUs,
        fault,
      };
      steps.push({ atUs: Math.floor(random.float() * pick(random, [1, 1, untilUs / 2])), fault: triggered });
    }
  }
  return steps;
}

/** A script step with a triggered fault. */
export interface TriggeredStep extends ScriptStep {
  readonly fault: TriggeredFault;
}

/** Draws faults that are triggered by membership changes, for runs in which operators change the members. */
export function drawMembershipFaults(
  random: Random,
  ids: NodesOfScript,
  untilUs: number,
): readonly TriggeredStep[] {
  const steps: TriggeredStep[] = [];
  for (let count = random.integer(0, 3); count > 0; count--) {
    const triggered: TriggeredFault = {
      type: 'triggered',
      when: 'changesMembers',
      each: pick(random, [1, 2, 3]),
      times: pick(random, [1, 3, 10]),
      afterUs: Math.floor(random.float() * pick(random, [1, 2 * millisecond, 30 * millisecond, second])),
      forUs: untilUs,
      fault: drawMemberFault(random, ids),
    };
    steps.push({ atUs: 0, fault: triggered });
  }
  return steps;
}

/**
 * Draws a fault that can interrupt a membership change, for example between the joint entry and the final entry, or
 * after the commit but before the change is reported as complete.
 */
function drawMemberFault(random: Random, ids: NodesOfScript): PlainFault {
  const node: Target = pick(random, ['it', 'leader', 'leader']);
  const forUs = drawDuration(random);
  switch (random.integer(0, 8)) {
    case 0: {
      const downUs = pick(random, [millisecond, 100 * millisecond, 2 * second]);
      return { type: 'crash', node, downUs, whileSaving: random.chance(0.5) };
    }
    case 1:
    case 2:
      return {
        type: 'isolate',
        node,
        direction: pick(random, ['both', 'both', 'in', 'out'] as const),
        forUs,
      };
    case 3:
      return { type: 'partition', side: ids.all.filter(() => random.chance(0.5)), forUs };
    case 4:
      return { type: 'transfer', node: 'leader', to: random.chance(0.5) ? pick(random, ids.all) : undefined };
    case 5:
      return { type: 'pause', node, forUs };
    case 6:
      return { type: 'campaign', node: pick(random, ids.all) };
    default:
      return { type: 'changeMembers', node: 'leader', plan: drawPlan(random, ids) };
  }
}

/**
 * Draws faults that expose overly long leases. Used in runs with bounded clock drift. The faults cut a leader off and
 * make other nodes campaign at the same time, in some cases directly after a restart or after a leadership transfer.
 */
export function drawLeaseFaults(
  random: Random,
  { founders }: NodesOfScript,
  untilUs: number,
): readonly TriggeredStep[] {
  if (random.chance(0.4)) return [];
  const each = pick(random, [1, 1, 2]);
  const times = pick(random, [3, 30]);
  let afterUs = Math.floor(pick(random, [300 * millisecond, second, 3 * second]) * (0.5 + random.float()));
  const steps: TriggeredStep[] = [];
  const add = (delayUsMax: number, fault: PlainFault) => {
    afterUs += Math.floor(delayUsMax * random.float());
    steps.push({
      atUs: 0,
      fault: { type: 'triggered', when: 'leads', each, times, afterUs, forUs: untilUs, fault },
    });
  };
  const cutOff: PlainFault = {
    type: 'isolate',
    node: 'it',
    direction: pick(random, ['both', 'both', 'in'] as const),
    forUs: drawDuration(random),
  };
  if (random.chance(0.4)) {
    // The leader is cut off only after it has sent the transfer request.
    add(0, { type: 'transfer', node: 'it', to: random.chance(0.5) ? pick(random, founders) : undefined });
    add(pick(random, [millisecond, 10 * millisecond, 100 * millisecond]), cutOff);
    return steps;
  }
  if (random.chance(0.4)) {
    // The leader is paused during the election of its successor, and handles its pending messages afterwards.
    add(0, { type: 'pause', node: 'it', forUs: drawDuration(random) });
    return steps;
  }
  add(0, cutOff);
  if (random.chance(0.3)) {
    // Start a campaign about once per tick, so that one of them comes just after an election timeout has expired.
    for (let ticks = 0; ticks < 60; ticks++)
      add(100 * millisecond, { type: 'campaign', node: pick(random, founders) });
    return steps;
  }
  const restarts = random.chance(0.5);
  for (const node of founders) {
    if (restarts && random.chance(0.4))
      add(5 * millisecond, { type: 'crash', node, downUs: millisecond, whileSaving: false });
  }
  for (const node of founders) add(20 * millisecond, { type: 'campaign', node });
  return steps;
}

/**
 * Draws a sequence in which one node is the leader in two terms, and responses from the first term arrive in the
 * second. The leader and one follower are cut off from the other nodes, and the leader keeps accepting commands. A new
 * leader overwrites these commands. Then the old leader is elected again while the follower is unreachable.
 */
export function drawOldTerms(
  random: Random,
  { founders }: NodesOfScript,
  untilUs: number,
): readonly ScriptStep[] {
  const leader = pick(random, founders);
  const follower = pick(random, founders);
  // Requires at least five nodes. In a group of three, the leader and the follower would be a majority, so their
  // entries would not be overwritten.
  if (random.chance(0.3) || founders.length < 5 || leader === follower) return [];
  const steps: ScriptStep[] = [];
  let atUs = Math.floor(random.float() * (untilUs / 2));
  const add = (delayUsMax: number, fault: PlainFault) => {
    atUs += Math.floor(delayUsMax * random.float());
    steps.push({ atUs, fault });
  };
  const apartUs = Math.floor(300 * millisecond + 2 * second * random.float());
  const takeOver: PlainFault = { type: 'transfer', node: 'leader', to: leader };
  add(0, takeOver);
  add(second, { type: 'echo', chance: 0.9, lateUs: apartUs + 3 * second, forUs: apartUs });
  add(10 * millisecond, { type: 'partition', side: [leader, follower], forUs: apartUs });
  atUs += apartUs;
  add(0, { type: 'isolate', node: follower, direction: 'both', forUs: 4 * second });
  for (let times = 0; times < 4; times++) add(400 * millisecond, takeOver);
  return steps;
}

/**
 * Draws faults that can make a new leader choose between conflicting entries (Paxos Made Simple §2.2, P2c; Raft
 * §5.4.1). The intended sequence is:
 *
 * 1. A leader is partitioned into a minority, and keeps accepting commands.
 * 2. Its successor commits other commands at the same indexes, but is cut off before any follower learns of the commit.
 * 3. The minority, which often has the longest log, reconnects and takes part in the next election.
 */
export function drawUnannouncedCommits(
  random: Random,
  { founders }: NodesOfScript,
  untilUs: number,
): readonly TriggeredStep[] {
  const steps: TriggeredStep[] = [];
  const apartUs = 3 * second;
  for (let atUs = second; atUs + apartUs < untilUs; atUs += 2 * apartUs) {
    const once = (when: Trigger, afterUs: number, fault: PlainFault) =>
      steps.push({
        atUs,
        fault: { type: 'triggered', when, each: 1, times: 1, afterUs, forUs: apartUs, fault },
      });
    const side = founders.length < 5 ? ['it'] : ['it', pick(random, founders)];
    once('proposes', 0, { type: 'partition', side, forUs: 2 * second });
    // Hold back the acknowledgements to the successor until its outgoing links are cut. It then commits the entries,
    // but cannot tell the followers.
    const heldUs = random.integer(100, 500) * millisecond;
    for (const from of founders) once('leads', 0, { type: 'clog', from, to: 'it', forUs: heldUs });
    once('leads', heldUs, { type: 'isolate', node: 'it', direction: 'out', forUs: apartUs });
  }
  return steps;
}

/** A trigger, the maximum delay after it, and the fault. */
interface TriggeredRule {
  readonly when: Trigger;
  readonly afterUs: number;
  readonly fault: PlainFault;
}

/** Draws a duration that is roughly as long as an election. */
function drawDuration(random: Random): number {
  const aboutUs = pick(random, [200 * millisecond, 700 * millisecond, 1_500 * millisecond, 4 * second]);
  return Math.floor(aboutUs * (0.5 + random.float()));
}

function drawKnown(random: Random, ids: readonly NodeId[]): readonly TriggeredRule[] {
  const forUs = drawDuration(random);
  const delayUsMax = pick(random, [1, 2 * millisecond, 30 * millisecond]);
  const other = pick(random, ids);
  switch (random.integer(0, 10)) {
    case 0:
    case 1:
      return [{ when: 'leads', afterUs: delayUsMax, fault: isolation('it', forUs) }];
    case 2:
    case 3: {
      // The node restarts immediately and is asked for its vote again in the same term.
      const fault = { type: 'crash', node: 'it', downUs: millisecond, whileSaving: false } as const;
      const when = pick(random, ['votes', 'campaigns'] as const);
      return [{ when, afterUs: pick(random, [5, 50, 300]) * millisecond, fault }];
    }
    case 4:
      return [{ when: 'canvasses', afterUs: 10 * millisecond, fault: { type: 'campaign', node: other } }];
    case 5:
      return [{ when: 'proposes', afterUs: 1, fault: drawLostSave(random) }];
    case 6:
      return [{ when: 'proposes', afterUs: 1, fault: { type: 'partition', side: ['it', other], forUs } }];
    case 7:
      return [{ when: 'leads', afterUs: second, fault: { type: 'pause', node: 'it', forUs } }];
    default:
      return drawOldAnswers(random, other);
  }
}

/**
 * Draws faults that make a leader fail while few nodes have its entries. The aim is that the same node is soon elected
 * again, and then receives responses from its earlier term.
 */
function drawOldAnswers(random: Random, other: NodeId): readonly TriggeredRule[] {
  const forUs = pick(random, [300 * millisecond, 700 * millisecond, 1_500 * millisecond]);
  const lateUs = pick(random, [second, 3 * second, 8 * second]);
  const failure: TriggeredRule = random.chance(0.3)
    ? { when: 'proposes', afterUs: 1, fault: drawLostSave(random) }
    : { when: 'proposes', afterUs: 1, fault: { type: 'partition', side: ['it', other], forUs } };
  const next: TriggeredRule = random.chance(0.3)
    ? { when: 'leads', afterUs: second, fault: isolation('it', forUs) }
    : { when: 'truncates', afterUs: 100 * millisecond, fault: isolation('leader', forUs) };
  const echo: PlainFault = { type: 'echo', chance: 0.7, lateUs, forUs: 30 * second };
  return [{ when: 'leads', afterUs: 1, fault: echo }, failure, next];
}

function isolation(node: Target, forUs: number): PlainFault {
  return { type: 'isolate', node, direction: 'both', forUs };
}

function drawLostSave(random: Random): PlainFault {
  const downUs = pick(random, [millisecond, 100 * millisecond, second]);
  return { type: 'crash', node: 'it', downUs, whileSaving: true };
}

const drawnTriggers: readonly Trigger[] = [
  ...([
    'leads',
    'leads',
    'leads',
    'votes',
    'votes',
    'campaigns',
    'canvasses',
    'truncates',
    'truncates',
  ] as const),
  ...(['proposes', 'proposes', 'appends', 'commits', 'commits', 'installs', 'discards'] as const),
  ...(['changesMembers', 'changesMembers'] as const),
];

function drawRandomRule(random: Random, ids: readonly NodeId[]): TriggeredRule {
  const when = pick(random, drawnTriggers);
  const afterUs = pick(random, [1, 2 * millisecond, 30 * millisecond, 300 * millisecond, 2 * second]);
  return { when, afterUs, fault: drawFault(random, ids) };
}

/** Draws a fault of any kind. Its target is usually the node on which the trigger occurred. */
function drawFault(random: Random, ids: readonly NodeId[]): PlainFault {
  const node: Target = pick(random, ['it', 'it', 'it', 'leader', pick(random, ids)]);
  const forUs = drawDuration(random);
  const other = pick(random, ids);
  switch (random.integer(0, 11)) {
    case 0:
    case 1:
      return { type: 'isolate', node, direction: 'both', forUs };
    case 2:
      return { type: 'isolate', node, direction: pick(random, ['in', 'out'] as const), forUs };
    case 3:
      return { type: 'pause', node, forUs };
    case 4:
    case 5: {
      const downUs = pick(random, [millisecond, 20 * millisecond, second / 2, 2 * second]);
      return { type: 'crash', node, downUs, whileSaving: random.chance(0.5) };
    }
    case 6: {
      const syncUs = pick(random, [100 * millisecond, 500 * millisecond, 2 * second]);
      return { type: 'slowDisk', node, syncUs, forUs };
    }
    case 7:
      return { type: 'drift', node, rate: pick(random, [0.1, 0.25, 4]), forUs: forUs * 4 };
    case 8:
      return random.chance(0.5)
        ? { type: 'clog', from: 'it', to: other, forUs }
        : { type: 'clog', from: other, to: 'it', forUs };
    case 9:
      return { type: 'campaign', node: other };
    default:
      return { type: 'echo', chance: 0.5, lateUs: pick(random, [second, 4 * second]), forUs: forUs * 4 };
  }
}
