/** State and log of every node. The logs are aligned by index, as in the figures of the Raft paper. */
import type { NodeId } from '@synod/core';
import { ordinalOf } from '@synod/paxos';
import { Panel } from '../components/containers.js';
import { RoleMark, stateLabels } from '../components/marks.js';
import { formatBallots, formatCount, formatTerm } from '../formatting.js';
import { describeEntry } from './describe-message.js';
import { protocols } from './protocols.js';
import {
  type Field,
  fields,
  lastChange,
  logAt,
  type NodeState,
  stateAt,
  type Trace,
  type View,
} from './trace.js';

type RowProperties = View & { readonly node: NodeId; readonly state: NodeState };

const cellCount = 8;

/** The panel. */
export function NodeRows(view: View) {
  const { trace, step, editor } = view;
  const rows = [...trace.byNode.keys()].map((node) => ({ node, state: stateAt(trace, node, step.position) }));
  const lastIndex = Math.max(...rows.map(({ state }) => state?.lastIndex ?? 0));
  const note = `Click a value to go to its last change. Log entries show ${protocols[trace.engine].termNoun} and
    value; filled ones are committed. Empty cells show the index.`;
  return (
    <Panel name="states" title="Nodes" note={note}>
      <ul>
        {rows.map(({ node, state }) => (
          <li key={node} class="state-row" data-node={node} data-state={state?.role}>
            <h3>
              <RoleMark displayedState={state?.role ?? 'unknown'} />
              {trace.named(node)}
            </h3>
            {state === undefined ? (
              <p class="empty">Its first step comes later.</p>
            ) : (
              <>
                <Values {...view} node={node} state={state} />
                <Log {...view} node={node} state={state} lastIndex={lastIndex} />
                {editor && <div class="toolbar">{editor.nodeButtons(node)}</div>}
              </>
            )}
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function Values({ trace, step, go, node, state }: RowProperties) {
  const before = stateAt(trace, node, step.position - 1) ?? state;
  const isRunning = !['down', 'paused', 'failed', 'unknown'].includes(state.role);
  return (
    <div class="state-values">
      {fields.map((field) => {
        const isChanged = before[field] !== state[field];
        return (
          <button
            key={field}
            type="button"
            data-field={field}
            class={isChanged ? 'is-changed' : ''}
            title={
              isChanged ? `Before this step: ${formatField(before, field, trace)}` : 'Go to the last change'
            }
            onClick={() => go(lastChange(trace, node, field, step.position))}
          >
            {formatField(state, field, trace)}
          </button>
        );
      })}
      <p class="panel-note">
        {isRunning ? trace.named(formatBallots(state.explanation)) : 'last known values'}
      </p>
    </div>
  );
}

function formatField(state: NodeState, field: Field, { engine, named }: Trace): string {
  if (field === 'role') return stateLabels[state.role];
  if (field === 'term') return formatTerm(engine, state.term);
  if (field === 'leader') return state.leader === undefined ? 'no leader' : `leader ${named(state.leader)}`;
  return `${field.replace('Index', '')} ${formatCount(state[field])}`;
}

function Log({ trace, step, go, node, state, lastIndex }: RowProperties & { readonly lastIndex: number }) {
  // If a node is too far behind to appear in the shared index range, show the end of its own log instead.
  const through = Math.max(cellCount, lastIndex - state.lastIndex < cellCount ? lastIndex : state.lastIndex);
  const from = through - cellCount + 1;
  const log = logAt(trace, node, step.position, from, through);
  return (
    <ol class="cells" aria-label={`Log of ${trace.named(node)}`}>
      {Array.from({ length: cellCount }, (_, offset) => {
        const index = from + offset;
        const stored = log.get(index);
        const label = index < 1000 ? index : `…${String(index).slice(-3)}`;
        if (stored === undefined) {
          const isUnknown = index <= state.lastIndex;
          return (
            <li
              key={offset}
              class={isUnknown ? 'is-unknown' : ''}
              title={isUnknown ? 'In a snapshot, stored before the first step, or an empty slot' : undefined}
            >
              {label}
            </li>
          );
        }
        const { entry } = stored;
        const isCommitted = index <= state.commitIndex;
        const name = `Index ${formatCount(index)}, ${formatTerm(trace.engine, entry.term)}: ${describeEntry(entry)}, ${isCommitted ? 'committed' : 'not committed'}`;
        return (
          <li key={offset}>
            <button
              type="button"
              class={isCommitted ? 'is-committed' : ''}
              style={{
                '--term': `var(--series-${((trace.engine === 'paxos' ? ordinalOf(entry.term) : entry.term) + 4) % 5})`,
              }}
              title={name}
              onClick={() => go(stored.step)}
            >
              <b>{protocols[trace.engine].termNumber(entry.term)}</b>
              {describeEntry(entry)}
              <span class="visually-hidden">{name}</span>
            </button>
          </li>
        );
      })}
    </ol>
  );
}
