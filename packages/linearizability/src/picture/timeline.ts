/**
 * Layout of a picture. Time runs to the right, but is not drawn to scale: the distance between two moments depends on
 * the space that the labels between them need.
 */
import type { DrawnOperation, Scene } from './scene.js';

/** A bar: one operation from its call to its answer. */
export interface Bar {
  readonly operation: DrawnOperation;
  readonly lane: number;
  readonly fromX: number;
  readonly toX: number;
  /** Position on the bar at which the operation took effect; `undefined` if it is not in the linearization. */
  readonly pointX: number | undefined;
  /** Label, shortened to fit. */
  readonly label: string;
}

/** Part of the timeline during which the state does not change. */
export interface StateInterval {
  readonly fromX: number;
  readonly toX: number;
  readonly state: string;
}

/** Layout of a picture. Lengths are in pixels. */
export interface Timeline {
  readonly width: number;
  /** Process of each lane, from top to bottom. */
  readonly lanes: readonly string[];
  readonly bars: readonly Bar[];
  readonly stateIntervals: readonly StateInterval[];
  /** Position at which linearization fails; `undefined` if it does not fail. */
  readonly failsAtX: number | undefined;
}

const characterWidth = 7.3;
const labelCharactersMax = 26;
const padding = 14;
const momentGap = 10;
const pointGap = 16;

interface Moment {
  readonly operation: number;
  readonly isReturn: boolean;
  readonly time: number;
}

/** Computes the layout of a scene. */
export function layOut({ operations, stateBefore }: Scene): Timeline {
  const moments = momentsOf(operations);
  const labels = operations.map(({ label }) => shortened(label, labelCharactersMax));
  const pointsAfter = pointsByMoment(operations, moments);
  const { fromX, toX, pointX, width } = positions(operations, labels, moments, pointsAfter);
  const { lanes, laneOf } = lanesOf(operations);
  const bars = operations.map((operation, number) => ({
    operation,
    lane: laneOf[number] ?? 0,
    fromX: fromX[number] ?? 0,
    toX: toX[number] ?? width,
    pointX: pointX.get(number),
    label: labels[number] ?? '',
  }));
  const failsAtX = bars.find(({ operation }) => operation.fails)?.toX;
  const stateIntervals = stateIntervalsOf(bars, stateBefore, failsAtX ?? width - padding);
  return { width, lanes, bars, stateIntervals, failsAtX };
}

/** Returns the calls and answers in their order. At equal times, calls come first. */
function momentsOf(operations: readonly DrawnOperation[]): Moment[] {
  const moments: Moment[] = [];
  for (const [operation, { calledAt, returnedAt }] of operations.entries()) {
    moments.push({ operation, isReturn: false, time: calledAt });
    if (returnedAt !== Number.POSITIVE_INFINITY)
      moments.push({ operation, isReturn: true, time: returnedAt });
  }
  return moments.sort((one, other) => one.time - other.time || Number(one.isReturn) - Number(other.isReturn));
}

/**
 * Returns, for each moment, the operations that take effect between that moment and the next. Each operation takes
 * effect as early as the order allows.
 */
function pointsByMoment(operations: readonly DrawnOperation[], moments: readonly Moment[]): number[][] {
  const points: number[][] = moments.map(() => []);
  const callMoment = new Map<number, number>();
  for (const [moment, { operation, isReturn }] of moments.entries())
    if (!isReturn) callMoment.set(operation, moment);
  const order = [...operations.keys()].filter((number) => operations[number]?.place !== undefined);
  order.sort((one, other) => (operations[one]?.place ?? 0) - (operations[other]?.place ?? 0));
  let latest = 0;
  for (const number of order) {
    latest = Math.max(latest, callMoment.get(number) ?? 0);
    points[latest]?.push(number);
  }
  return points;
}

interface Positions {
  readonly fromX: readonly number[];
  readonly toX: readonly (number | undefined)[];
  readonly pointX: ReadonlyMap<number, number>;
  readonly width: number;
}

function positions(
  operations: readonly DrawnOperation[],
  labels: readonly string[],
  moments: readonly Moment[],
  pointsAfter: readonly (readonly number[])[],
): Positions {
  const fromX: number[] = operations.map(() => 0);
  const toX: (number | undefined)[] = operations.map(() => undefined);
  const pointX = new Map<number, number>();
  let x = padding;
  let widest = 0;
  for (const [moment, { operation, isReturn }] of moments.entries()) {
    if (isReturn) {
      x = Math.max(x, (fromX[operation] ?? 0) + labelWidth(labels[operation] ?? ''));
      toX[operation] = x;
    } else {
      fromX[operation] = x;
      widest = Math.max(widest, x + labelWidth(labels[operation] ?? ''));
    }
    x += momentGap;
    for (const number of pointsAfter[moment] ?? []) {
      pointX.set(number, x);
      x += pointGap;
    }
  }
  return { fromX, toX, pointX, width: Math.ceil(Math.max(x, widest) + padding) };
}

function lanesOf(operations: readonly DrawnOperation[]): {
  readonly lanes: string[];
  readonly laneOf: number[];
} {
  const lanes: { readonly process: string; busyUntil: number }[] = [];
  const laneOf = operations.map(({ process, calledAt, returnedAt }) => {
    let lane = lanes.findIndex((each) => each.process === process && each.busyUntil < calledAt);
    if (lane < 0) lane = lanes.push({ process, busyUntil: returnedAt }) - 1;
    else lanes.splice(lane, 1, { process, busyUntil: returnedAt });
    return lane;
  });
  return { lanes: lanes.map(({ process }) => process), laneOf };
}

function stateIntervalsOf(bars: readonly Bar[], stateBefore: string, endX: number): StateInterval[] {
  const steps = bars.flatMap(({ pointX, operation }) => {
    return pointX === undefined ? [] : [{ x: pointX, state: operation.stateAfter ?? '' }];
  });
  steps.sort((one, other) => one.x - other.x);
  const stateIntervals: StateInterval[] = [];
  let current = { x: padding, state: stateBefore };
  for (const step of steps) {
    if (step.state === current.state) continue;
    stateIntervals.push({ fromX: current.x, toX: step.x, state: current.state });
    current = step;
  }
  stateIntervals.push({ fromX: current.x, toX: endX, state: current.state });
  return stateIntervals;
}

/** Shortens a string to a maximum number of characters; an ellipsis replaces the omitted end. */
export function shortened(text: string, charactersMax: number): string {
  return text.length <= charactersMax ? text : `${text.slice(0, Math.max(0, charactersMax - 1))}…`;
}

/** Returns how many characters of a label fit into a width. */
export function charactersWithin(width: number): number {
  return Math.floor(width / characterWidth);
}

function labelWidth(label: string): number {
  return label.length * characterWidth + padding;
}
