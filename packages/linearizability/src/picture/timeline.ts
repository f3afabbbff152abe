/**
 * Layout of a picture. Time runs to the right, but is not drawn to scale: the distance between two moments depends on
 * the space that the labels between them need.
 */
import { shorten } from '@synod/core/toolkit';
import type { DrawnOperation, Scene } from './scene.js';

/** A bar: one operation from its call to its answer. */
export interface Bar {
  readonly operation: DrawnOperation;
  readonly lane: number;
  fromX: number;
  toX: number;
  /** Position on the bar at which the operation took effect; `undefined` if it is not in the linearization. */
  pointX: number | undefined;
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

/** A call or an answer. */
interface Moment {
  readonly bar: Bar;
  readonly isReturn: boolean;
  readonly time: number;
  /** The operations that take effect between this moment and the next. */
  readonly points: Bar[];
}

/** Computes the layout of a scene. */
export function layOut({ operations, stateBefore }: Scene): Timeline {
  const lanes: DrawnOperation[] = [];
  const bars = operations.map((operation): Bar => {
    // Each lane holds its latest operation. A process with overlapping operations gets several lanes.
    const free = lanes.findIndex(
      (last) => last.process === operation.process && last.returnedAt < operation.calledAt,
    );
    const lane = free < 0 ? lanes.length : free;
    lanes[lane] = operation;
    const label = shorten(operation.label, labelCharactersMax);
    return { operation, lane, label, fromX: 0, toX: 0, pointX: undefined };
  });
  const width = position(momentsOf(bars));
  for (const bar of bars) if (bar.operation.returnedAt === Number.POSITIVE_INFINITY) bar.toX = width;
  const failsAtX = bars.find(({ operation }) => operation.fails)?.toX;
  const stateIntervals = stateIntervalsOf(bars, stateBefore, failsAtX ?? width - padding);
  return { width, lanes: lanes.map(({ process }) => process), bars, stateIntervals, failsAtX };
}

/**
 * Returns the calls and answers in their order. At equal times, calls come first. Each operation takes effect as early
 * as the linearization allows.
 */
function momentsOf(bars: readonly Bar[]): Moment[] {
  const moments = bars
    .flatMap((bar): Moment[] => [
      { bar, isReturn: false, time: bar.operation.calledAt, points: [] },
      { bar, isReturn: true, time: bar.operation.returnedAt, points: [] },
    ])
    .filter(({ time }) => time !== Number.POSITIVE_INFINITY)
    .sort((one, other) => one.time - other.time || Number(one.isReturn) - Number(other.isReturn));
  const calls = [...moments.entries()].filter(
    ([, { bar, isReturn }]) => !isReturn && bar.operation.place !== undefined,
  );
  calls.sort(([, one], [, other]) => (one.bar.operation.place ?? 0) - (other.bar.operation.place ?? 0));
  let latest = 0;
  for (const [moment, { bar }] of calls) {
    latest = Math.max(latest, moment);
    moments[latest]?.points.push(bar);
  }
  return moments;
}

/** Sets the horizontal positions of the bars, and returns the width of the picture. */
function position(moments: readonly Moment[]): number {
  let x = padding;
  let widest = 0;
  for (const { bar, isReturn, points } of moments) {
    if (isReturn) {
      x = Math.max(x, bar.fromX + labelWidth(bar.label));
      bar.toX = x;
    } else {
      bar.fromX = x;
      widest = Math.max(widest, x + labelWidth(bar.label));
    }
    x += momentGap;
    for (const point of points) {
      point.pointX = x;
      x += pointGap;
    }
  }
  return Math.ceil(Math.max(x, widest) + padding);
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

/** Returns how many characters of a label fit into a width. */
export function charactersWithin(width: number): number {
  return Math.floor(width / characterWidth);
}

function labelWidth(label: string): number {
  return label.length * characterWidth + padding;
}
