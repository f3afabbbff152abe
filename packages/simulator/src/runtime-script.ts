/**
 * A script lists the faults of one simulated run of the node runtime. It is drawn at random from a seed. It can be
 * printed as JSON, replayed, and reduced to the faults that cause a failure.
 */

import { InvalidArgumentError, Random } from '@synod/core';
import { parseChoice, parseKnown, parseString } from '@synod/core/toolkit';
import { pick } from '@synod/testing/simulation';
import type { TimedFault } from './failed-run.js';

/** Kinds of faults, and of changes by operators. */
export const runtimeFaultKinds = [
  /** The machine loses power: writes that were not synced may be lost. */
  'powerLoss',
  /** All machines lose power at the same time. */
  'powerLosses',
  /** The process is killed. */
  'kill',
  /** The node is closed gracefully and started again with other options. */
  'restart',
  /** The process is paused. */
  'pause',
  /** All messages in one direction between two nodes are lost. */
  'cut',
  /** All connections of a node are cut. */
  'isolate',
  /** A connection breaks. */
  'reset',
  /** Syncs take much longer. */
  'slowDisk',
  /** A disk is full. */
  'fullDisk',
  /** All disks are full. */
  'fullDisks',
  /** A sync fails: the node must stop, and is started again. */
  'diskError',
  /** A node is added, removed, replaced, or moved to another address. */
  'members',
  /** The leadership is transferred. */
  'transfer',
  /** A node starts an election. */
  'campaign',
  /** A replica requests a snapshot from the leader. */
  'snapshot',
  /** A node is started with an empty disk, so its peers must refuse it. It is then restarted with its original disk. */
  'emptyDisk',
  /** Clients send no requests, so that the cluster is idle. */
  'silence',
  /** The state machine throws on a command: on all nodes, or once on one node. */
  'throwingCommand',
  /** All nodes are restarted one after the other with different election and lease timeouts. */
  'timing',
  /** A node falls behind. While it then receives a snapshot, the sender is killed or the connection breaks. */
  'brokenSnapshot',
  /**
   * A node is killed, and its log or snapshot loses synced data. In half of the cases, the other voters that have the
   * latest entries also go down for a while.
   */
  'lostData',
  /** A bit flips in the log or the snapshot of a running node. */
  'rot',
] as const;

/** Faults that start nodes with wrong options, which the nodes must refuse. Not drawn by default. */
export const misconfigurationKinds = [
  /** A node is started with other founding members. */
  'wrongMembers',
  /** Two nodes are started with each other's disk. */
  'swappedDisks',
  /** A node is started with another engine. */
  'otherEngine',
  /**
   * A node is started on a disk from another epoch (an id that changes when a cluster is restored or recovered). This
   * node wrongly considers its peers' disks outdated or wiped. The peers must keep running nevertheless.
   */
  'otherEpoch',
] as const;

/** Name of a fault. */
export type RuntimeFaultKind = (typeof runtimeFaultKinds)[number] | (typeof misconfigurationKinds)[number];

/** A fault of a script. */
export interface RuntimeFault extends TimedFault<RuntimeFaultKind> {
  /** Position of the affected node, from 0; -1 for the leader at that time. */
  readonly node: number;
}

/** Script of a run. */
export interface RuntimeScript {
  /** Seed of the cluster, its options, its network and its clients. */
  readonly seed: number;
  /** Duration of the fault injection phase, in virtual milliseconds. */
  readonly durationMs: number;
  /**
   * Whether the run begins with a misconfiguration in which a node lists only itself as a founding member. The seed
   * decides whether this affects one node or all nodes.
   */
  readonly startsAlone: boolean;
  /** Number of founding members. By default, it is drawn from the seed. */
  readonly nodes?: number;
  /** The faults, in order of time. */
  readonly faults: readonly RuntimeFault[];
}

/** Options for drawing a script. */
export interface RuntimeScriptOptions {
  /** Duration of the fault injection phase, in virtual milliseconds. Default: 5000 to 30 000, drawn from the seed. */
  readonly durationMs?: number | undefined;
  /** Number of founding members. Default: 1 to 5. */
  readonly nodes?: number | undefined;
  /** Faults that may be drawn. Default: all of {@link runtimeFaultKinds}. */
  readonly faults?: readonly RuntimeFaultKind[] | undefined;
}

/**
 * Draws a script.
 *
 * @param seed - An integer, 0 or more.
 * @throws InvalidArgumentError when the name of a fault is unknown.
 */
export function drawRuntimeScript(seed: number, options: RuntimeScriptOptions = {}): RuntimeScript {
  parseKnown(options, 'options', ['durationMs', 'nodes', 'faults']);
  const random = new Random(seed).fork('script');
  const durationMs = options.durationMs ?? random.integer(5, 31) * 1000;
  const known = [...runtimeFaultKinds, ...misconfigurationKinds];
  const allowed: readonly RuntimeFaultKind[] =
    options.faults?.map((kind) => parseChoice(kind, 'a fault', known)) ?? runtimeFaultKinds;
  // Use only a few kinds in each run, so that faults of the same kinds often overlap.
  const kinds = allowed.filter(() => random.chance(0.4));
  const isMisconfigured = misconfigurationKinds.some((kind) => allowed.includes(kind));
  const startsAlone = isMisconfigured && random.chance(0.2);
  const meanMs = pick(random, [200, 500, 1000, 3000]);
  const faults: RuntimeFault[] = [];
  let atMs = random.integer(0, 2000);
  while (kinds.length > 0 && atMs < durationMs) {
    faults.push({
      kind: pick(random, kinds),
      atMs,
      durationMs: pick(random, [5, 50, 300, 1500, 4000]) + random.integer(0, 100),
      node: random.chance(0.4) ? -1 : random.integer(0, 16),
      seed: random.uint32(),
    });
    atMs += random.integer(0, 2 * meanMs);
  }
  return {
    seed,
    durationMs,
    startsAlone,
    faults,
    ...(options.nodes === undefined ? {} : { nodes: options.nodes }),
  };
}

/**
 * Parses a script that was printed as JSON.
 *
 * @throws InvalidArgumentError when it is not a script.
 */
export function parseRuntimeScript(text: string): RuntimeScript {
  parseString(text, 'text');
  const script: RuntimeScript = Object(JSON.parse(text));
  if (Number.isSafeInteger(script.seed) && 'durationMs' in script && Array.isArray(script.faults))
    return script;
  throw new InvalidArgumentError(
    'this JSON is not a runtime simulation script: it needs seed, durationMs and faults',
  );
}
