/** The playground's state (a scene), the functions that change it, and its conversion to and from a URL. */
import { type EngineKind, InvalidArgumentError } from '@synod/core';
import { parseInteger, shorten } from '@synod/core/toolkit';
import { indexAt } from '../../viewer/trace.js';
import { faultScripts } from './fault-scripts.js';
import { type Caption, type Lesson, lessons, runLesson } from './lessons.js';
import { type Action, formatActions, parseAction, type Script, type Setup, scriptLimits } from './script.js';
import { type Run, runScript } from './simulation.js';

/** A simulated run of a script (timed writes and faults), and the position of the step that is shown. */
export interface Scene extends Run {
  readonly position: number;
  /** The guided lesson that produced the run, if any. It is cleared when the user adds or removes an action. */
  readonly lesson?: Lesson;
  readonly captions?: readonly Caption[];
}

/** Opens a script at the step in which the first leader is elected. */
export function openScript(script: Script): Scene {
  const run = runScript(script);
  return {
    position: run.trace.marked.find(({ mark }) => mark === 'leader')?.position ?? script.nodeCount - 1,
    ...run,
  };
}

/** Opens a lesson at its first caption. */
export function openLesson(lesson: Lesson, engine: EngineKind): Scene {
  const run = runLesson(lesson, engine);
  return { lesson, position: run.captions[0]?.step.position ?? 0, ...run };
}

/** Opens a run at its last step at or before the time `atUs`. */
export function openAt(run: Run, atUs: number): Scene {
  const { script, trace, actionSteps } = run;
  const count = trace.steps.filter((step) => step.atUs <= atUs).length;
  return { script, trace, actionSteps, position: Math.max(0, count - 1) };
}

/** Returns the actions up to the current step. */
export function pastActions({ script, actionSteps, position }: Scene): Script['actions'] {
  return script.actions.slice(0, indexAt(actionSteps, position) + 1);
}

/**
 * Inserts an action after the current step and moves to the action's step. Later actions keep their times.
 *
 * @throws InvalidArgumentError if the script would exceed its limits.
 */
export function addAction(scene: Scene, action: Action): Scene {
  const past = pastActions(scene);
  const atMs = (scene.trace.steps[scene.position]?.atUs ?? 0) / 1000;
  const actions = [...past, { atMs, ...action }, ...scene.script.actions.slice(past.length)];
  const run = runScript(checkLimits({ ...scene.script, actions }));
  return { position: run.actionSteps[past.length]?.position ?? 0, ...run };
}

/** Removes an action, and goes to the step before it. */
export function removeAction({ script, actionSteps }: Scene, index: number): Scene {
  const run = runScript({ ...script, actions: script.actions.filter((_, each) => each !== index) });
  return { position: Math.min(actionSteps[index]?.position ?? 1, run.trace.steps.length) - 1, ...run };
}

/** Returns the URL fragment that opens a scene. */
export function formatLink({ script, lesson, position }: Scene): string {
  const actions = formatActions(script.actions);
  const run =
    lesson === undefined
      ? `nodes=${script.nodeCount}&seed=${script.seed}&timeouts=${script.hasTimeouts ? 'on' : 'off'}&script=${actions}`
      : `lesson=${lesson.id}`;
  return `#consensus?engine=${script.engine}&${run}&step=${position + 1}`;
}

/**
 * Opens the scene of a URL fragment. Missing parameters have defaults. Without a query, opens `faultScripts[0]`.
 *
 * @throws InvalidArgumentError if a parameter is invalid.
 */
export function openLink(fragment: string): Scene {
  const query = new URLSearchParams(fragment.split('?')[1] ?? faultScripts[0].query);
  const engine = choice(query, 'engine', ['raft', 'paxos']) ?? 'raft';
  const lessonId = choice(
    query,
    'lesson',
    lessons.map(({ id }) => id),
  );
  const lesson = lessons.find(({ id }) => id === lessonId);
  const scene = lesson === undefined ? openScript(parseScript(query, engine)) : openLesson(lesson, engine);
  const step = parseInteger(numberOf(query.get('step') ?? `${scene.position + 1}`, 'step'), 'step', 1);
  return { ...scene, position: Math.min(step, scene.trace.steps.length) - 1 };
}

function parseScript(query: URLSearchParams, engine: EngineKind): Script {
  const setup: Setup = {
    engine,
    nodeCount: Number(choice(query, 'nodes', ['3', '5']) ?? 3),
    seed: parseInteger(numberOf(query.get('seed') ?? '1', 'seed'), 'seed', 0, scriptLimits.seed),
    hasTimeouts: choice(query, 'timeouts', ['on', 'off']) !== 'off',
  };
  const actions = (query.get('script') ?? '')
    .split(',')
    .filter(Boolean)
    .map((text) => {
      const [time = '', action = text] = text.split(':');
      return { atMs: numberOf(time, 'the time of an action'), ...parseAction(action, setup) };
    });
  return checkLimits({ actions: actions.sort((a, b) => a.atMs - b.atMs), ...setup });
}

function numberOf(text: string, name: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError(`${name} is "${shorten(text, 40)}", but must consist of digits`);
}

function choice<const Value extends string>(
  query: URLSearchParams,
  name: string,
  allowed: readonly Value[],
): Value | undefined {
  const value = allowed.find((each) => each === query.get(name));
  if (value === undefined && query.has(name))
    throw new InvalidArgumentError(`${name} must be one of ${allowed.join(', ')}`);
  return value;
}

function checkLimits(script: Script): Script {
  parseInteger(script.actions.length, 'the number of actions', 0, scriptLimits.actions);
  for (const { atMs } of script.actions)
    parseInteger(atMs, 'the time of an action in ms', 0, scriptLimits.atMs);
  return script;
}
