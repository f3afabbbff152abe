/**
 * Icons (marks) for the roles of nodes and for verdicts such as "Healthy", and labels with package names. The icons
 * differ in shape, so that they can be distinguished without colour.
 */

import type { Role } from '@synod/core';
import type { ActiveFault, Finding, NodeViewDocument } from '../gateway/documents.js';

/** The consensus role of a node, or the reason why no role can be shown. */
export type DisplayedState = Role | 'starting' | 'failed' | 'down' | 'paused' | 'silent' | 'unknown';

/** Label for each role or state. */
export const stateLabels: Readonly<Record<DisplayedState, string>> = {
  leader: 'Leader',
  follower: 'Follower',
  candidate: 'Candidate',
  'pre-candidate': 'Pre-candidate',
  learner: 'Learner',
  starting: 'Starting',
  failed: 'Failed',
  down: 'Down',
  paused: 'Paused',
  silent: 'Not responding',
  unknown: 'Unknown',
};

/**
 * Returns the role or state of a node. An unreachable node is `silent`, unless it is known to be down, paused or
 * starting.
 */
export function displayedStateOf(
  node: NodeViewDocument,
  faults: readonly ActiveFault[],
  findings: readonly Finding[],
): DisplayedState {
  const isFound = (...codes: string[]) =>
    findings.some(
      ({ code, severity, nodes }) =>
        codes.includes(code) && severity === 'critical' && nodes.includes(node.id),
    );
  if (faults.some(({ id }) => id === `pause-${node.id}`)) return 'paused';
  const { state, engine } = node.status ?? {};
  if (node.reachable) return state === 'starting' || state === 'failed' ? state : (engine?.role ?? 'unknown');
  if (node.process?.state === 'starting') return 'starting';
  if (node.process?.state === 'stopped' || isFound('NODE_DOWN', 'DATA_LOST')) return 'down';
  return isFound('PROCESS_PAUSED') ? 'paused' : 'silent';
}

/** Mark for a role or state. It is hidden from screen readers, because the label is next to it. */
export function RoleMark({ displayedState }: { readonly displayedState: DisplayedState }) {
  return (
    <svg class={`mark is-${displayedState}`} viewBox="0 0 32 32" aria-hidden="true">
      {shapeOf(displayedState)}
    </svg>
  );
}

function shapeOf(displayedState: DisplayedState) {
  switch (displayedState) {
    case 'leader':
      return (
        <path
          class="mark-solid"
          d="M4 25V9.5l6.7 5.8L16 5l5.3 10.3L28 9.5V25a2 2 0 0 1-2 2H6a2 2 0 0 1-2-2Z"
        />
      );
    case 'follower':
      return <circle class="mark-line" cx="16" cy="16" r="9.5" />;
    case 'candidate':
      return <path class="mark-line" d="M16 5.5 27 25.5H5Z" />;
    case 'pre-candidate':
      return <path class="mark-line is-dashed" d="M16 5.5 27 25.5H5Z" />;
    case 'learner':
      return <rect class="mark-line" x="7" y="7" width="18" height="18" rx="2" />;
    case 'failed':
    case 'down':
      return <path class="mark-line" d="M8 8l16 16M24 8 8 24" />;
    case 'paused':
      return <path class="mark-solid" d="M8 6h6v20H8ZM18 6h6v20h-6Z" />;
    case 'silent':
    case 'starting':
    case 'unknown':
      return <circle class="mark-line is-dashed" cx="16" cy="16" r="9.5" />;
  }
}

/** Label with the name of the Synod package that a panel demonstrates. */
export function PackageName({ name }: { readonly name: string }) {
  return <code class="package">@synod/{name}</code>;
}

const circlePath = 'M16 2a14 14 0 1 0 .01 0Z';
const shapes = {
  good: [circlePath, 'm10 16.5 4 4 8-9'],
  warning: ['M16 3 30 28H2Z', 'M16 12.5v6m0 5v.1'],
  bad: ['M10 2h12l8 8v12l-8 8H10l-8-8V10Z', 'm11 11 10 10m0-10L11 21'],
  unknown: [circlePath, 'M10 16h12'],
} as const;

/** Mark for a verdict. It is hidden from screen readers, because the label is next to it. */
export function StatusMark({ tone }: { readonly tone: keyof typeof shapes }) {
  const [outline, sign] = shapes[tone];
  return (
    <svg class={`status-mark tone-${tone}`} viewBox="0 0 32 32" aria-hidden="true">
      <path d={outline} />
      <path class="status-sign" d={sign} />
    </svg>
  );
}
