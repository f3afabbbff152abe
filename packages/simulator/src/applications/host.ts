/** A machine that runs an application, and the process of that application from its start to its end. */
import type { NodeId, Random } from '@synod/core';
import { pick } from '@synod/testing/simulation';
import { Machine } from '../machine.js';
import type { World } from '../world.js';
import type { SimulatedPort } from './client-port.js';

/** A liveness requirement: something that must keep happening while the cluster works, such as a successful call. */
export interface Duty {
  /** Description for failure messages, as a clause such as "its node is ready". */
  readonly what: string;
  /** Virtual time at which it last happened, in milliseconds. */
  doneMs: number;
}

/** The part of a node's API that the simulation uses. Synod's `embed()` and `open()` both return such an object. */
export interface OpenedNode {
  readonly leader: NodeId | undefined;
  readonly isReady: boolean;
  readonly failed: Promise<never>;
  transferLeadership(): Promise<unknown>;
  explain(): Promise<{ readonly verdict: string; readonly findings: readonly { readonly code: string }[] }>;
}

/** One process. All times are virtual milliseconds. */
export class Process {
  readonly host: Host;
  readonly random: Random;
  /** A copy of the machine's clock. It is a separate object because Synod uses it as the key for per-process state. */
  readonly clock: Host['clock'];
  readonly startedMs: number;
  /** The machine's `clockOffsetMs` when the process started. */
  readonly startOffsetMs: number;
  /** Aborted to shut the process down, as by SIGTERM. */
  readonly shutdown = new AbortController();
  /** Resolves when the process is told to shut down. */
  readonly stopping = new Promise((resolve) => this.shutdown.signal.addEventListener('abort', resolve));
  /** What the kernel does when the process ends, such as closing its sockets. */
  readonly atExit = new Set<() => void>();
  readonly duties = new Set<Duty>();
  node: OpenedNode | undefined;
  /** Whether it has closed its node to shut down. Its application may need much longer to end. */
  hasClosedNode = false;
  port: SimulatedPort | undefined;
  /** The address on which the process's node listens for its peers. */
  peerAddress: string | undefined;
  /** When the process was last told of a problem, for example by an error or a warning. */
  toldMs = Number.NEGATIVE_INFINITY;
  /** The warnings that it got, oldest first. */
  readonly warnings: { readonly atMs: number; readonly message: string }[] = [];
  /** When the process could last reach a working majority (`reachedMs`), and when it last could not (`unreachedMs`). */
  reachedMs: number;
  unreachedMs: number;
  /** The last time at which a fault could have prevented the process from renewing a lease. */
  disturbedMs = Number.NEGATIVE_INFINITY;

  constructor(host: Host, number: number) {
    this.host = host;
    this.clock = { ...host.clock };
    this.random = host.random.fork(`process ${number}`);
    this.startedMs = this.reachedMs = this.unreachedMs = host.world.nowMs;
    this.startOffsetMs = host.clockOffsetMs;
  }

  get isAlive(): boolean {
    return this.host.current === this;
  }

  /** Receives a warning. */
  warn(message: string): void {
    const { world, id } = this.host;
    this.toldMs = world.nowMs;
    this.warnings.push({ atMs: world.nowMs, message });
    world.log(id, () => `warning: ${message}`);
  }
}

/** A machine with at most one process. */
export class Host extends Machine {
  /** Whether its application contains a node of the cluster. Otherwise it connects to the nodes. */
  readonly isNode: boolean;
  current: Process | undefined;
  /** Number of faults that keep the process from being started again. */
  keptDown = 0;
  /** Set while the disk hangs, is full, or was exchanged for an empty one. */
  diskFault: 'hung' | 'full' | 'empty' | undefined;
  /** Virtual time at which the last pause ends, in milliseconds. */
  pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** Offset that is added to `Date.now()` on this machine, in milliseconds. */
  clockOffsetMs = 0;

  constructor(id: NodeId, isNode: boolean, world: World, random: Random) {
    super(id, world, random, {
      syncUs: pick(random, [50, 500, 3000]),
      callUs: 0,
      turnUs: pick(random, [10, 50, 200]),
      clockRate: 1 + 0.01 * (2 * random.float() - 1),
    });
    this.isNode = isNode;
  }

  /** Creates a process. */
  spawn(): Process {
    this.current = new Process(this, this.begin());
    return this.current;
  }

  /** Ends the process without running any more of its code, not even a `finally`. Must not be called by that process. */
  kill(how: 'process' | 'power' = 'process'): void {
    const { current } = this;
    if (current === undefined) return;
    this.current = undefined;
    this.end(how);
    this.resume();
    for (const close of current.atExit) close();
  }

  /** Drops the events that arrive while no process runs. */
  override later(delayUs: number, run: () => void, isTimer = false): () => void {
    return this.current === undefined ? () => undefined : super.later(delayUs, run, isTimer);
  }
}

/** Returns the process whose code is running; `undefined` for code of the simulation itself. */
export function runningProcess({ running }: World): Process | undefined {
  return (running as Host | undefined)?.current;
}
