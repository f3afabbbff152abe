/** The steps around the current one: a line per node, an arrow per message, and a sentence per step. */
import { shorten } from '@synod/core/toolkit';
import { describeStep } from './describe-step.js';
import { type Flight, indexAt, type Step, type View } from './trace.js';

const rowsBefore = 6;
const rowCount = 11;
const rowHeight = 26;
const arrowsPerStepMax = 16;

/** The diagram. `shown` contains the steps that are not filtered out; the current step is always drawn. */
export function SequenceDiagram({ trace, step, go, shown }: View & { readonly shown: readonly Step[] }) {
  const end = indexAt(shown, step.position - 1) + 1;
  const next = indexAt(shown, step.position) + 1;
  const later = shown.slice(next, next + rowCount);
  const earlier = shown.slice(Math.max(0, end - Math.max(rowsBefore, rowCount - 1 - later.length)), end);
  const rows = [...earlier, step, ...later].slice(0, rowCount);
  const sentences = rows.map((row) => trace.named(describeStep(row, trace.engine)[0]?.text ?? ''));
  const nodes = [...trace.byNode.keys()];
  const laneWidth = Math.min(44, 150 / nodes.length);
  const x = (node: string) => (nodes.indexOf(node) + 0.5) * laneWidth;
  // An arrow can start or end at a step that has no row. Such a step is placed half a row below the preceding row.
  const y = (each: Step) => (indexAt(rows, each.position) + (rows.includes(each) ? 1.5 : 2)) * rowHeight;
  const flights = new Set(
    rows.flatMap(({ sent, received }) => [...received, ...sent].slice(0, arrowsPerStepMax)),
  );

  function arrow(flight: Flight) {
    const { message, sent, received } = flight;
    if (sent === undefined || !nodes.includes(message.to)) return null;
    const dx = (x(message.to) - x(message.from)) * (received === undefined ? 0.7 : 1);
    const dy = received === undefined ? rowHeight / 2 : y(received) - y(sent);
    const tip = received === undefined ? 'm-3-3 6 6m0-6-6 6' : 'm-5-3 5 3-5 3';
    return (
      <path
        key={flight}
        class={`sequence-arrow ${sent === step || received === step ? 'is-current' : ''} ${received ? '' : 'is-lost'}`}
        transform={`translate(${x(message.from)} ${y(sent)}) rotate(${(Math.atan2(dy, dx) * 180) / Math.PI})`}
        d={`M0 0H${Math.hypot(dx, dy) - 5}${tip}`}
      />
    );
  }

  return (
    <div class="sequence" style={{ '--lanes': `${nodes.length * laneWidth}px`, '--row': `${rowHeight}px` }}>
      <svg aria-hidden="true" height={(rowCount + 1) * rowHeight}>
        {nodes.map((node) => (
          <g key={node}>
            <text x={x(node)} y={16}>
              {shorten(trace.named(node), 5)}
            </text>
            <path class="sequence-lane" d={`M${x(node)} ${rowHeight}v${rowCount * rowHeight}`} />
          </g>
        ))}
        {[...flights].map(arrow)}
        {rows.map((row) => (
          <circle key={row.position} cx={x(row.node)} cy={y(row)} r={row === step ? 5 : 3} />
        ))}
      </svg>
      <ol>
        {rows.map((row, line) => (
          <li key={row.position}>
            <button
              type="button"
              class={row.position > step.position ? 'is-future' : ''}
              title={sentences[line]}
              aria-current={row === step}
              onClick={() => go(row)}
            >
              <b>{trace.named(row.node)}</b> {sentences[line]}
            </button>
          </li>
        ))}
      </ol>
    </div>
  );
}
