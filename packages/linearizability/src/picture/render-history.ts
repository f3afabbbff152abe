/** Draws the result of a check: a self-contained HTML page with a timeline that marks where linearization fails. */

import { InvalidArgumentError } from '@synod/core';
import { parseKnown, parseObject, shorten } from '@synod/core/toolkit';
import type { CheckResult, PartitionReport } from '../check-result.js';
import type { Model } from '../model.js';
import { type Scene, sceneOf } from './scene.js';
import { type Bar, charactersWithin, layOut, type StateInterval, type Timeline } from './timeline.js';

/**
 * Options of {@link renderHistory}.
 *
 * @typeParam Input - Arguments of an operation.
 * @typeParam Output - Answer of an operation.
 */
export interface PictureOptions<Input, Output> {
  /**
   * Partition to draw, from the result. Default: the partition that fails, else the first with the verdict `unknown`,
   * else the first.
   */
  readonly partition?: PartitionReport<Input, Output> | undefined;
  /**
   * Approximate maximum number of operations to draw, 1 or more. The operations around the failure are drawn, or the
   * last operations if nothing fails. Default 200.
   */
  readonly operationsMax?: number | undefined;
}

const defaultOperationsMax = 200;
const laneHeight = 38;
const barHeight = 22;
const stateTop = 8;
const lanesTop = 44;
const titleCharactersMax = 2000;

/**
 * Draws one partition of a checked history. Each process has a row, and each operation is a bar from its call to its
 * answer. The numbers show the longest linearization that was found, with its states at the top. If linearization
 * fails, the operation whose answer cannot be explained is red, and a red line marks the time of that answer.
 *
 * @typeParam State - State of one partition of the model.
 * @typeParam Input - Arguments of an operation.
 * @typeParam Output - Answer of an operation.
 * @param result - Result of {@link checkHistory}.
 * @returns A self-contained HTML page without scripts, fonts or network requests.
 * @throws InvalidArgumentError when `operationsMax` is out of range.
 * @example
 * ```ts
 * const result = checkHistory(model, operations);
 * if (result.verdict === 'not linearizable') await writeFile('failure.html', renderHistory(model, result));
 * ```
 */
export function renderHistory<State, Input, Output>(
  model: Model<State, Input, Output>,
  result: CheckResult<Input, Output>,
  options: PictureOptions<Input, Output> = {},
): string {
  parseKnown(options, 'options', ['partition', 'operationsMax']);
  parseObject(model, 'model');
  parseObject(result, 'result');
  const { operationsMax = defaultOperationsMax } = options;
  if (!(operationsMax >= 1)) {
    throw new InvalidArgumentError(`operationsMax is ${operationsMax}: it must be 1 or more`);
  }
  const undecided = result.partitions.find(({ verdict }) => verdict === 'unknown');
  const partition = options.partition ?? result.failure?.partition ?? undecided ?? result.partitions[0];
  if (partition === undefined) return page(result.verdict, '<p>The history has no operations.</p>');
  const scene = sceneOf(model, result, partition, operationsMax);
  return page(headline(scene), `${intro(scene)}${figure(layOut(scene))}${legend(scene)}`);
}

function headline({ verdict, partition }: Scene): string {
  return partition === undefined ? verdict : `partition ${partition}: ${verdict}`;
}

function intro({ summary, findings, left }: Scene): string {
  const omitted = left === 0 ? '' : ` ${left} more operations of this partition are not drawn.`;
  const items = findings.map((finding) => `<li>${escaped(shorten(finding, titleCharactersMax))}</li>`);
  const list = `<ul>${items.join('')}</ul><p><a href="#failure">Go to the place in the timeline</a></p>`;
  return `<p>${escaped(summary + omitted)}</p>${items.length === 0 ? '' : list}`;
}

function figure(timeline: Timeline): string {
  const height = lanesTop + timeline.lanes.length * laneHeight + 8;
  const names = timeline.lanes.map(
    (name, lane) =>
      `<span style="top:${lanesTop + lane * laneHeight + 4}px">${escaped(shorten(name, 18))}</span>`,
  );
  const parts = [
    ...timeline.lanes.map((_, lane) => laneLine(lane, timeline.width)),
    ...timeline.stateIntervals.map(stateMarks),
    failureLine(timeline, height),
    ...timeline.bars.map(barMarks),
    orderLine(timeline.bars),
    ...timeline.bars.map(pointMarks),
  ];
  return (
    `<figure><div class="names" style="height:${height}px"><span style="top:${stateTop}px">state</span>${names.join('')}</div>` +
    `<svg width="${timeline.width}" height="${height}" viewBox="0 0 ${timeline.width} ${height}" role="img" ` +
    `aria-label="Timeline of the operations">${parts.join('')}</svg></figure>`
  );
}

function laneLine(lane: number, width: number): string {
  const y = lanesTop + lane * laneHeight + barHeight / 2;
  return `<line class="lane" x1="0" x2="${width}" y1="${y}" y2="${y}"/>`;
}

function stateMarks({ fromX, toX, state }: StateInterval): string {
  const width = toX - fromX;
  const label = shorten(state, Math.max(1, charactersWithin(width - 6)));
  return (
    `<g class="state"><title>${escaped(shorten(state, titleCharactersMax))}</title>` +
    `<rect x="${fromX}" y="${stateTop}" width="${width}" height="${barHeight}"/>` +
    `<text x="${fromX + 4}" y="${stateTop + 15}">${escaped(label)}</text></g>`
  );
}

function failureLine({ failsAtX, width }: Timeline, height: number): string {
  if (failsAtX === undefined) return '';
  return (
    `<rect class="beyond" x="${failsAtX}" y="0" width="${width - failsAtX}" height="${height}"/>` +
    `<line class="failure" id="failure" x1="${failsAtX}" x2="${failsAtX}" y1="0" y2="${height}"/>`
  );
}

function barMarks({ operation, lane, fromX, toX, label }: Bar): string {
  const y = lanesTop + lane * laneHeight;
  const isOpen = operation.returnedAt === Number.POSITIVE_INFINITY;
  const kind = operation.fails ? 'fails' : operation.place === undefined ? 'left' : 'taken';
  const when = isOpen
    ? `called at ${operation.calledAt}, outcome unknown`
    : `${operation.calledAt} to ${operation.returnedAt}`;
  const effect =
    operation.place === undefined
      ? 'not in the order'
      : `number ${operation.place}, new state ${operation.stateAfter ?? ''}`;
  const title = `process ${operation.process}: ${operation.label} (${when}; ${effect})`;
  return (
    `<g class="bar ${kind}${isOpen ? ' open' : ''}"><title>${escaped(shorten(title, titleCharactersMax))}</title>` +
    `<rect x="${fromX}" y="${y}" width="${toX - fromX}" height="${barHeight}" rx="4"/>` +
    `<text x="${fromX + 7}" y="${y + 15}">${escaped(label)}</text></g>`
  );
}

function orderLine(bars: readonly Bar[]): string {
  const points = bars.flatMap(({ pointX, lane }) => (pointX === undefined ? [] : [{ x: pointX, lane }]));
  points.sort((one, other) => one.x - other.x);
  const corners = points.map(({ x, lane }) => `${x},${lanesTop + lane * laneHeight + barHeight}`);
  return corners.length < 2 ? '' : `<polyline class="order" points="${corners.join(' ')}"/>`;
}

function pointMarks({ operation, pointX, lane }: Bar): string {
  if (pointX === undefined) return '';
  const y = lanesTop + lane * laneHeight + barHeight;
  return (
    `<circle class="point" cx="${pointX}" cy="${y}" r="3.5"/>` +
    `<text class="number" x="${pointX}" y="${y + 12}">${operation.place ?? ''}</text>`
  );
}

function legend({ verdict }: Scene): string {
  const failing = '<li><b class="fails"></b>answer that no order explains</li>';
  return (
    '<ul class="legend"><li><b class="taken"></b>in the order, at its number</li>' +
    '<li><b class="left"></b>not in the order</li><li><b class="open"></b>outcome unknown</li>' +
    `${verdict === 'not linearizable' ? failing : ''}</ul>` +
    '<p class="note">Time runs to the right and is not to scale. Move the pointer over a bar or a state for details.</p>'
  );
}

function page(title: string, body: string): string {
  return (
    '<!doctype html><html lang="en"><head><meta charset="utf-8">' +
    '<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">' +
    `<title>${escaped(title)}</title><style>${style}</style></head><body><h1>${escaped(title)}</h1>${body}</body></html>\n`
  );
}

/** Escapes a text for HTML. Quoted parts are isolated, or a key and a value in Hebrew or Arabic would swap places. */
function escaped(text: string): string {
  return text
    .replace(/"[^"\\]*(\\.[^"\\]*)*"?/g, (quoted) =>
      /[^ -~…]/.test(quoted) ? `\u2068${quoted}\u2069` : quoted,
    )
    .replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

const style = `
:root{--ink:#1c2430;--soft:#667085;--paper:#fff;--rule:#e4e7ec;--taken:#dbeafe;--edge:#2563eb;--left:#f2f4f7;
--bad:#dc2626;--badfill:#fee2e2;--beyond:#dc262610;--state:#ecfdf3;--stateedge:#12b76a}
@media (prefers-color-scheme:dark){:root{--ink:#e6e9ef;--soft:#98a2b3;--paper:#12161d;--rule:#2b3340;--taken:#1e3a6b;
--edge:#7ba7ff;--left:#232a35;--bad:#ff6b6b;--badfill:#57201f;--beyond:#ff6b6b14;--state:#0f3325;--stateedge:#32d583}}
body{margin:24px;background:var(--paper);color:var(--ink);font:14px/1.5 system-ui,sans-serif}
h1{font-size:20px;margin:0 0 4px}p,li{max-width:100ch;overflow-wrap:anywhere}ul{padding-left:20px}
figure{display:flex;margin:16px 0;overflow-x:auto;border:1px solid var(--rule);border-radius:8px}
.names{position:sticky;left:0;flex:none;width:130px;background:var(--paper);border-right:1px solid var(--rule)}
.names span{position:absolute;left:12px;font:12px/18px ui-monospace,monospace;color:var(--soft);white-space:nowrap}
svg{flex:none;font:12px ui-monospace,monospace}svg text{fill:var(--ink)}
.lane{stroke:var(--rule)}.state rect{fill:var(--state);stroke:var(--stateedge)}
.bar rect{stroke-width:1.2}.taken rect,.taken{fill:var(--taken);stroke:var(--edge)}
.left rect{fill:var(--left);stroke:var(--soft)}.fails rect{fill:var(--badfill);stroke:var(--bad);stroke-width:2}
.open rect{stroke-dasharray:5 4}.bar text,.state text{stroke:none}
a{color:var(--edge)}.failure{stroke:var(--bad);stroke-width:2}.beyond{fill:var(--beyond)}
.order{fill:none;stroke:var(--edge);stroke-opacity:.45}.point{fill:var(--edge);stroke:var(--paper)}
svg .number{fill:var(--edge);font-size:9px;text-anchor:middle}
.legend{display:flex;flex-wrap:wrap;gap:4px 24px;list-style:none;padding:0}.legend b{display:inline-block;width:22px;height:12px;
margin-right:8px;border:1.5px solid var(--soft);border-radius:3px;background:var(--left)}
.legend .taken{background:var(--taken);border-color:var(--edge)}.legend .open{border-style:dashed}
.legend .fails{background:var(--badfill);border-color:var(--bad)}.note{color:var(--soft)}
`.replaceAll('\n', '');
