/** The nodes on a circle, with their links and the messages in flight. */
import type { NodeId } from '@synod/core';
import { onSingleClick } from '../components/button.js';
import { Panel } from '../components/containers.js';
import { RoleMark } from '../components/marks.js';
import { formatCount } from '../formatting.js';
import { isHeartbeat, messageName, protocols } from './protocols.js';
import { type Flight, flightsAt, stateAt, type View } from './trace.js';

/** Position of a node, in percent of the map's size. */
interface Place {
  readonly node: NodeId;
  readonly x: number;
  readonly y: number;
}

const flightsMax = 16;

/** The map and the list of messages. */
export function ClusterMap(view: View) {
  const { trace, step, editor } = view;
  const places = [...trace.byNode.keys()].map((node, index, { length }): Place => {
    const angle = (2 * Math.PI * index) / length;
    return { node, x: 50 + 40 * Math.sin(angle), y: (length === 3 ? 58 : 51) - 40 * Math.cos(angle) };
  });
  const links = places.flatMap((a, index) =>
    places
      .slice(index + 1)
      .map((b) => ({ a, b, name: `Cut link ${a.node}–${b.node}`, isCut: editor?.isCut(a.node, b.node) })),
  );
  const all = flightsAt(trace, step.position);
  const flights = all.slice(-flightsMax);
  return (
    <Panel name="ring" title="Network" note={editor && 'Click a link to cut or heal it'}>
      <div class={`ring ${editor ? 'is-editable' : ''}`}>
        <svg viewBox="0 0 100 100" aria-hidden="true">
          {links.map(({ a, b, name, isCut }) => (
            // biome-ignore lint/a11y/noStaticElementInteractions: the button on the link does the same.
            <g
              key={name}
              class={`ring-link ${isCut ? 'is-cut' : ''}`}
              onClick={onSingleClick(() => editor?.toggleLink(a.node, b.node))}
            >
              <path class="is-target" d={`M${a.x} ${a.y} ${b.x} ${b.y}`} />
              <path d={`M${a.x} ${a.y} ${b.x} ${b.y}`} />
            </g>
          ))}
          {flights.map((flight) => (
            <Arrowhead key={flight} flight={flight} places={places} nowUs={step.atUs} />
          ))}
        </svg>
        {editor &&
          links.map(({ a, b, name, isCut }) => (
            <button
              key={name}
              type="button"
              style={{ left: `${(a.x + b.x) / 2}%`, top: `${(a.y + b.y) / 2}%` }}
              aria-label={name}
              aria-pressed={isCut}
              onClick={onSingleClick(() => editor.toggleLink(a.node, b.node))}
            />
          ))}
        {places.map(({ node, x, y }) => {
          const role = stateAt(trace, node, step.position)?.role ?? 'unknown';
          return (
            <span
              key={node}
              class={`ring-node is-${role} ${node === step.node ? 'is-current' : ''}`}
              style={{ left: `${x}%`, top: `${y}%` }}
            >
              <RoleMark displayedState={role} />
              {trace.named(node)}
            </span>
          );
        })}
      </div>
      <h2>Messages in flight: {formatCount(all.length)}</h2>
      <ul class="messages">
        {flights.map((flight, line) => (
          <FlightLine key={line} {...view} flight={flight} />
        ))}
      </ul>
    </Panel>
  );
}

function Arrowhead({
  flight,
  places,
  nowUs,
}: {
  readonly flight: Flight;
  readonly places: readonly Place[];
  readonly nowUs: number;
}) {
  const { message, sent, received, dueUs } = flight;
  const [from, to] = [message.from, message.to].map((id) => places.find(({ node }) => node === id));
  if (from === undefined || to === undefined || sent === undefined) return null;
  const share = Math.min(
    1,
    (nowUs - sent.atUs) / Math.max(1, (received?.atUs ?? dueUs ?? nowUs) - sent.atUs),
  );
  const dx = to.x - from.x;
  const dy = to.y - from.y;
  const margin = 13;
  const distance = margin + share * (Math.hypot(dx, dy) - 2 * margin);
  const transform = `translate(${from.x}px, ${from.y}px) rotate(${Math.atan2(dy, dx)}rad) translate(${distance}px, 1.5px)`;
  return (
    <path
      class={`ring-message ${isHeartbeat(message) ? 'is-heartbeat' : ''}`}
      style={{ transform }}
      d="M3 0-2.5 2.4-1.2 0-2.5-2.4Z"
    />
  );
}

function FlightLine({ trace, editor, flight }: View & { readonly flight: Flight }) {
  const { message } = flight;
  return (
    <li>
      <span title={trace.named(protocols[trace.engine].describe(message))}>
        <b>{trace.named(`${message.from} → ${message.to}`)}</b> {messageName(message)}
      </span>
      {editor &&
        (editor.isCut(message.from, message.to) ? (
          <i>lost</i>
        ) : (
          <>
            <button type="button" onClick={() => editor.changeMessage('delay', flight)}>
              Delay
            </button>
            <button
              type="button"
              class="is-kill"
              onClick={onSingleClick(() => editor.changeMessage('drop', flight))}
            >
              Drop
            </button>
          </>
        ))}
    </li>
  );
}
