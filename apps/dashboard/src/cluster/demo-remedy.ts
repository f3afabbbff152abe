/**
 * Names the buttons that undo what the user has done to the demo. The diagnosis sees only symptoms, so its own advice is
 * that for a real fault.
 */
import { formatList } from '../formatting.js';
import type { ActiveFault, ClusterDocument, FaultType, FindingCode } from '../gateway/documents.js';
import type { ShownFinding } from './worker-findings.js';

type Cause = FaultType | 'kill';

/** A fault that the user has injected, and the button that ends it. */
interface Undo {
  readonly type: Cause;
  readonly nodes: readonly string[];
  readonly button: string;
}

const ofLinks: readonly Cause[] = ['partition', 'cut', 'cut-one-way', 'delay', 'loss'];
const ofProgress: readonly Cause[] = [...ofLinks, 'kill', 'pause', 'slow-disk', 'full-disk'];

/** The faults that cause a finding about their own node. */
const localCauses: Readonly<Record<string, readonly Cause[]>> = {
  NODE_DOWN: ['kill'],
  PROCESS_PAUSED: ['pause'],
  DISK_SLOW: ['slow-disk'],
  DISK_FULL: ['full-disk'],
} satisfies Partial<Record<FindingCode, readonly Cause[]>>;

/** The faults that can cause a finding about any node. */
const remoteCauses: Readonly<Record<string, readonly Cause[]>> = {
  LINK_BROKEN: ofLinks,
  LINK_SLOW: ofLinks,
  NODES_DIFFER: ['clock'],
  NO_QUORUM: ofProgress,
  NO_LEADER: ofProgress,
  QUORUM_SLOW: ofProgress,
  NODE_NOT_READY: ofProgress,
  NODE_WAITS: ofProgress,
  REQUESTS_FAIL: ofProgress,
  REQUESTS_SLOW: ofProgress,
} satisfies Partial<Record<FindingCode, readonly Cause[]>>;

/** Returns the next step for a finding in the demo; `undefined` if no injected fault can be its cause. */
export function demoRemedy({ code, nodes }: ShownFinding, cluster: ClusterDocument): string | undefined {
  const isLocalCause = (undo: Undo) =>
    localCauses[code]?.includes(undo.type) && undo.nodes.some((id) => nodes.includes(id));
  const causes = undosOf(cluster).filter(
    (undo) => isLocalCause(undo) || remoteCauses[code]?.includes(undo.type),
  );
  if (causes.length === 0) return undefined;
  return `Press ${formatList([...new Set(causes.map(({ button }) => button))])}.`;
}

function undosOf({ nodes, gateway }: ClusterDocument): readonly Undo[] {
  if (!gateway.faultsEnabled) return [];
  // A process that has ended by itself has a reason, which a restart does not remove.
  const killed = nodes.filter(({ process }) => process?.exit?.signal === 'SIGKILL');
  return [
    ...killed.map(({ id }): Undo => ({ type: 'kill', nodes: [id], button: `Restart on ${id}` })),
    ...(gateway.faults ?? []).map((fault) => ({ ...fault, button: buttonOf(fault) })),
  ];
}

function buttonOf({ type, nodes }: ActiveFault): string {
  if (type === 'partition') return `Reconnect on ${formatList(nodes)}`;
  if (type === 'pause') return `Resume on ${formatList(nodes)}`;
  return 'Heal all in the panel "Faults"';
}
