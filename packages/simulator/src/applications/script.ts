/** The script (cluster and faults) of a simulated run of applications. It is generated from a seed, or read as JSON. */
import { InvalidArgumentError, Random } from '@synod/core';
import { pick } from '@synod/testing/simulation';
import type { TimedFault } from '../failed-run.js';

/** The kinds from which `drawApplicationScript` chooses a fault that lasts a long time. */
const lastingKinds = [
  /** The process is killed, and started again when the fault ends. */
  'kill',
  /** The machine loses power: writes that were not synced may be lost, and its connections fall silent. */
  'powerLoss',
  /** The process is told to shut down. It is restarted once it has exited and the fault has ended. */
  'shutdown',
  /** The process is paused, while its clocks advance. */
  'pause',
  /** The machine is cut off from all others. */
  'isolate',
  /** A node is cut off from the other nodes, but clients reach it. */
  'cutFromPeers',
  /** One link is cut. */
  'cutLink',
  /** All packets from a machine, or all packets to it, are lost. */
  'cutOneWay',
  /** Syncs take much longer. */
  'slowDisk',
  /** No sync completes. */
  'hungDisk',
  /** A disk is full. */
  'fullDisk',
  /** All disks are full. */
  'fullDisks',
  /** A node is started with an empty disk, and later with its own again. */
  'emptyDisk',
] as const;

/** Kinds of faults, and of actions of operators. */
export const applicationFaultKinds = [
  ...lastingKinds,
  /** The applications' own database is down, so that their jobs throw. */
  'outage',
  /** The leadership of the cluster is transferred. */
  'transfer',
  /** The history of the store is compacted. */
  'compact',
  /** An operator revokes a lease. */
  'revoke',
] as const;

/** Name of a fault. */
export type ApplicationFaultKind = (typeof applicationFaultKinds)[number];

/** A fault of a script. */
export interface ApplicationFault extends TimedFault<ApplicationFaultKind> {
  /**
   * The affected machine, by index or by its role when the fault begins: cluster leader or latest lock holder. If no
   * suitable machine has the role, another one is chosen.
   */
  readonly target: number | 'leader' | 'holder';
}

/** Script of a run. */
export interface ApplicationScript {
  /** Seed of the machines, the network and the applications. */
  readonly seed: number;
  /** Whether the nodes run the embedded key-value store or a custom state machine. */
  readonly product: 'store' | 'machine';
  /** Number of application processes that contain a node of the cluster. */
  readonly nodes: number;
  /** Number of application processes that only connect to the nodes. */
  readonly clients: number;
  /** Time to live of the applications' leases, in milliseconds. */
  readonly ttlMs: number;
  /** The faults, in order of time. */
  readonly faults: readonly ApplicationFault[];
  /** Whether the faults are only routine actions of operators. A node's `explain()` must then report no problem. */
  readonly isRoutine?: boolean;
}

/** Values to use instead of the random choices of `drawApplicationScript`. */
export interface ApplicationScriptOptions {
  readonly product?: ApplicationScript['product'] | undefined;
  readonly nodes?: number | undefined;
  readonly clients?: number | undefined;
  readonly ttlMs?: number | undefined;
  /** Faults that may be drawn. Default: all. */
  readonly faults?: readonly ApplicationFaultKind[] | undefined;
}

/** Returns the time that applications get to make progress again after a fault begins or ends, in milliseconds. */
export function progressMsOf({ ttlMs }: Pick<ApplicationScript, 'ttlMs'>): number {
  return ttlMs + 20_000;
}

/** Draws a script: either several short faults of a few kinds, or one fault that outlasts every time limit. */
export function drawApplicationScript(
  seed: number,
  options: ApplicationScriptOptions = {},
): ApplicationScript {
  const random = new Random(seed).fork('applications');
  const drawn = {
    product: pick(random, ['store', 'store', 'store', 'store', 'machine'] as const),
    nodes: pick(random, [3, 3, 3, 3, 3, 3, 3, 3, 1, 5]),
    clients: pick(random, [0, 1, 2, 2]),
    ttlMs: pick(random, [2000, 3000, 3000, 5000, 10_000]),
  };
  const { product = drawn.product, nodes = drawn.nodes, ttlMs = drawn.ttlMs } = options;
  const { clients = product === 'store' ? drawn.clients : 0, faults: allowed = applicationFaultKinds } =
    options;
  const faults: ApplicationFault[] = [];
  const add = (kinds: readonly ApplicationFaultKind[], atMs: number, durationMs: number) => {
    const usable = kinds.filter((kind) => allowed.includes(kind));
    const target = pick(random, ['leader', 'holder', random.integer(0, 60), random.integer(0, 60)] as const);
    if (usable.length > 0)
      faults.push({ kind: pick(random, usable), atMs, durationMs, target, seed: random.uint32() });
  };
  const startMs = random.integer(random.chance(0.1) ? 0 : 2000, 4000);
  if (random.chance(0.4)) {
    const durationMs = progressMsOf({ ttlMs }) + 4000;
    // Sometimes add a shutdown or a lease revocation late in the fault, when the applications have adapted to it.
    const endsHolder = random.chance(0.4);
    add(lastingKinds, startMs, durationMs + (endsHolder ? 8000 : 0));
    if (endsHolder) add(['shutdown', 'shutdown', 'revoke'], startMs + durationMs, 100);
  } else {
    const kinds = [pick(random, applicationFaultKinds), ...allowed.filter(() => random.chance(0.2))];
    const endMs = startMs + random.integer(5000, 15_000);
    const meanMs = pick(random, [700, 1500, 3000]);
    for (let atMs = startMs; atMs < endMs; atMs += random.integer(0, 2 * meanMs))
      add(kinds, atMs, pick(random, [50, 300, 1500, 4000, 1.5 * ttlMs]) + random.integer(0, 500));
  }
  // A rolling deploy, during the other faults.
  if (product === 'machine' && allowed.includes('shutdown') && random.chance(0.5)) {
    for (let target = 0; target < nodes; target++)
      faults.push({ kind: 'shutdown', atMs: startMs + 1500 * target, durationMs: 100, target, seed });
    faults.sort((one, other) => one.atMs - other.atMs);
  }
  return { seed, product, nodes, clients, ttlMs, faults };
}

/** Returns the name of the machine with index `at`, wrapping around. Skips the clients if the fault needs a node. */
export function hostNameOf(
  { nodes, clients }: ApplicationScript,
  kind: ApplicationFaultKind,
  at: number,
): string {
  const position = at % (nodes + (needsNode(kind) ? 0 : clients));
  return position < nodes ? `n${position + 1}` : `c${position - nodes + 1}`;
}

/** Returns whether a fault applies only to a machine with a node. */
export function needsNode(kind: ApplicationFaultKind): boolean {
  return /Disk|Peers|transfer|compact|revoke/.test(kind);
}

/**
 * Parses a script that was printed as JSON.
 *
 * @throws InvalidArgumentError when it is not a script.
 */
export function parseApplicationScript(text: string): ApplicationScript {
  const script: ApplicationScript = Object(JSON.parse(text));
  const { seed, nodes, clients, ttlMs, faults } = script;
  if ([seed, nodes, clients, ttlMs].every(Number.isSafeInteger) && Array.isArray(faults)) return script;
  throw new InvalidArgumentError(
    'this JSON is not a script of applications: it needs seed, product, nodes, clients, ttlMs and faults',
  );
}
