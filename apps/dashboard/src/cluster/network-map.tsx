/**
 * Map of the nodes and their links, with round trip and loss. If faults are enabled, the user can move a node to the
 * other side of a partition by dragging it, clicking it, or using the keyboard.
 */

import type { TargetedPointerEvent } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { Panel } from '../components/containers.js';
import { Refusal } from '../components/fields.js';
import { type DisplayedState, displayedStateOf, RoleMark } from '../components/marks.js';
import { linkBetween } from '../gateway/cluster-view.js';
import type { ClusterDocument, Finding, NodeViewDocument } from '../gateway/documents.js';
import type { FaultControl } from './fault-bar.js';

interface NetworkMapProperties {
  readonly cluster: ClusterDocument;
  readonly findings: readonly Finding[];
  readonly control: FaultControl;
}

/** A position, as percentages of the map's width and height. */
interface Point {
  readonly x: number;
  readonly y: number;
}

type Place = Point & { readonly node: NodeViewDocument };

/** Left edge of the area that shows the partitioned nodes, in percent of the map's width. */
const boundary = 72;
const dragPixelsMin = 5;

/** Panel with the map. */
export function NetworkMap({ cluster, findings, control }: NetworkMapProperties) {
  const [dragged, setDragged] = useState<Place>();
  const { partitioned } = control;
  const places = arrange(cluster, partitioned).map((place) =>
    place.node.id === dragged?.node.id ? { ...dragged, node: place.node } : place,
  );

  async function move(id: string, isPartitioned: boolean): Promise<void> {
    await control.setPartitioned(id, isPartitioned);
    setDragged(undefined);
  }

  return (
    <Panel name="network" title="Network" packageName="transport-ws" note="round trip and loss of 10 pings">
      <div class="map">
        {cluster.gateway.faultsEnabled && (
          <p
            class={`map-side ${partitioned.length > 0 || (dragged?.x ?? 0) > boundary ? 'is-used' : ''}`}
            style={{ left: `${boundary}%` }}
          >
            {partitioned.length > 0 ? 'Partitioned' : 'Drag a node here, or press it, to cut it off'}
          </p>
        )}
        <Links places={places} leader={cluster.leader} />
        {places.map((place) => (
          <MapNode
            key={place.node.id}
            place={place}
            displayedState={displayedStateOf(place.node, control.active, findings)}
            isMovable={cluster.gateway.faultsEnabled && place.node.process !== undefined}
            isPartitioned={partitioned.includes(place.node.id)}
            onDrag={(point) => setDragged(point && { ...place, ...point })}
            onMove={(isPartitioned) => void move(place.node.id, isPartitioned)}
          />
        ))}
        <Refusal problem={control.problem} />
      </div>
    </Panel>
  );
}

/** Places the nodes on an ellipse, and the partitioned ones in a column beside it. */
function arrange({ nodes, gateway }: ClusterDocument, partitioned: readonly string[]): readonly Place[] {
  const width = gateway.faultsEnabled ? boundary : 100;
  const others = nodes.filter(({ id }) => !partitioned.includes(id));
  return nodes.map((node) => {
    const row = partitioned.indexOf(node.id);
    if (row >= 0) return { node, x: (boundary + 100) / 2, y: 5 + (90 * (row + 0.5)) / partitioned.length };
    const angle = (2 * Math.PI * others.indexOf(node)) / others.length;
    const isTriangle = others.length === 3;
    return {
      node,
      x: width * (0.5 + 0.38 * Math.sin(angle)),
      y: isTriangle ? 60 - 40 * Math.cos(angle) : 51 - 42 * Math.cos(angle),
    };
  });
}

function Links({
  places,
  leader,
}: {
  readonly places: readonly Place[];
  readonly leader: string | undefined;
}) {
  const links = places.flatMap((a, at) =>
    places
      .slice(at + 1)
      .map((b) => ({ a, b, name: `${a.node.id}–${b.node.id}`, ...linkBetween(a.node, b.node) })),
  );
  // With many nodes the labels would overlap, so only the important ones are visible.
  const hasLabel = ({ a, b, quality }: (typeof links)[number]): boolean =>
    places.length <= 3 ||
    quality === 'poor' ||
    (quality === 'good' && (a.node.id === leader || b.node.id === leader));
  return (
    <>
      <svg class="map-lines" aria-hidden="true">
        {links.map(({ a, b, name, quality }) => (
          <line
            key={name}
            class={`is-${quality}`}
            x1={`${a.x}%`}
            y1={`${a.y}%`}
            x2={`${b.x}%`}
            y2={`${b.y}%`}
          />
        ))}
      </svg>
      <ul aria-label="Links">
        {links.map((link) => (
          <li
            key={link.name}
            class={hasLabel(link) ? `map-label is-${link.quality}` : 'visually-hidden'}
            data-link={link.name}
            style={styleOf({ x: (link.a.x + link.b.x) / 2, y: (link.a.y + link.b.y) / 2 })}
          >
            <span class="visually-hidden">{link.name}: </span>
            {link.label}
          </li>
        ))}
      </ul>
    </>
  );
}

interface MapNodeProperties {
  readonly place: Place;
  readonly displayedState: DisplayedState;
  readonly isMovable: boolean;
  readonly isPartitioned: boolean;
  /** Called with each position of a drag, and with `undefined` if it is cancelled. */
  readonly onDrag: (point: Point | undefined) => void;
  readonly onMove: (isPartitioned: boolean) => void;
}

function MapNode({ place, displayedState, isMovable, isPartitioned, onDrag, onMove }: MapNodeProperties) {
  const press = useRef({ x: 0, y: 0, isDrag: false });
  const look = { class: `map-node is-${displayedState}`, style: styleOf(place) };
  const content = (
    <>
      <RoleMark displayedState={displayedState} />
      {place.node.id}
    </>
  );
  if (!isMovable) return <span {...look}>{content}</span>;
  return (
    <button
      type="button"
      {...look}
      aria-label={`Partition ${place.node.id}`}
      aria-pressed={isPartitioned}
      onPointerDown={(event) => {
        press.current = { x: event.clientX, y: event.clientY, isDrag: false };
        if (event.button === 0) event.currentTarget.setPointerCapture(event.pointerId);
      }}
      onPointerMove={(event) => {
        if (!event.currentTarget.hasPointerCapture(event.pointerId)) return;
        const { x, y } = press.current;
        press.current.isDrag ||= Math.hypot(event.clientX - x, event.clientY - y) >= dragPixelsMin;
        if (press.current.isDrag) onDrag(pointOf(event));
      }}
      onPointerUp={(event) => {
        if (press.current.isDrag && event.currentTarget.hasPointerCapture(event.pointerId))
          onMove(pointOf(event).x > boundary);
      }}
      onPointerCancel={() => onDrag(undefined)}
      onClick={(event) => {
        // Ignore the click event that the browser fires after a drag, and the second of a double click.
        // For a keyboard click, `detail` is 0.
        if (event.detail === 0 || (event.detail === 1 && !press.current.isDrag)) onMove(!isPartitioned);
      }}
    >
      {content}
    </button>
  );
}

function pointOf({ currentTarget, clientX, clientY }: TargetedPointerEvent<HTMLElement>): Point {
  const { left, top, width, height } = (currentTarget.parentElement ?? currentTarget).getBoundingClientRect();
  const percent = (share: number): number => Math.min(92, Math.max(8, 100 * share));
  return { x: percent((clientX - left) / width), y: percent((clientY - top) / height) };
}

function styleOf({ x, y }: Point): Record<string, string> {
  return { left: `${x}%`, top: `${y}%` };
}
