/**
 * Virtual time for code that uses promises. After each event, all promises that can settle do so before the next event
 * runs. Therefore the order of everything depends only on the seed.
 */

import { Coverage, EventQueue, type RunCounts } from '@synod/testing/simulation';

/** A violated rule. */
export interface RuntimeFinding {
  /** Name of the rule. */
  readonly rule: RuntimeRule;
  /** Description of the violation. */
  readonly message: string;
  /** Virtual time in milliseconds. */
  readonly atMs: number;
}

/** Rules that every run of the runtime is checked against. */
export type RuntimeRule =
  /** No timer, callback or message handler throws. In production, this would end the process. */
  | 'no uncaught exception'
  /** A running node fails only if an injected fault, such as a disk error, explains the failure. */
  | 'hosts keep running'
  /** Every node starts, unless its disk prevents it. */
  | 'nodes start'
  /** No node starts on the disk of another node, or works with a node that has other founding members. */
  | 'identities checked'
  /** A storage confirms saves in the order of the calls. */
  | 'saves in order'
  /** After a bit on its disk was flipped, a storage reports the damage or returns the same data as before. */
  | 'damage detected'
  /** Damage to the log or the snapshot of a minority is repaired. An operator only moves a kept state away. */
  | 'damage repaired'
  /** The answers of all clients are consistent, for example linearizable. */
  | 'history'
  /** After the faults have ended, all members reach the same state within a time limit. */
  | 'recovery'
  /** A removed node stops campaigning once it can reach the leader. */
  | 'removed nodes stay silent'
  /** Members that applied the same entries have the same state. */
  | 'equal states'
  /**
   * A node that has found its state to be wrong does not serve it again, whichever voters are removed. A voter with the
   * correct state remains, and is never marked.
   */
  | 'wrong states stay out'
  /** Every state machine applies commands in ascending order, each once. */
  | 'commands in order'
  /** A state that outlives its process is replaced before a command is applied to it, and only if the log can rebuild it. */
  | 'kept state'
  /** All replicas apply the same command at an index. */
  | 'equal commands'
  /** The runtime does not change a state machine after `close()`. */
  | 'no calls after close'
  /** The state machine follows its contract: it does not throw, and returns only valid values. */
  | 'state machine contract'
  /** The user's invariant holds. */
  | 'user check'
  /** Every call of the public interface settles. */
  | 'calls settle'
  /** A lease does not expire before its time, and expires if it is not renewed. */
  | 'leases'
  /** A change of members completes, and the voters are then the requested ones. */
  | 'members'
  /** All participating nodes have the same founding members and epoch (an id that a restore or recovery changes). */
  | 'one cluster'
  /** At most one incarnation (storage id) of each node id is ever admitted to consensus. */
  | 'one disk'
  /**
   * A configured list of voters takes effect only if every node in the list, and a majority of the previous voters,
   * have been configured with that list.
   */
  | 'agreed voters'
  /** While the configured list of voters is unchanged, it does not undo an operator's later change of the voters. */
  | 'lists apply once'
  /** In a healthy cluster, a broken connection causes no change of the leader. */
  | 'stable leader'
  /** When one node of a healthy cluster stops, the others have a leader almost at once, and no call to them fails. */
  | 'smooth failover'
  /** Every `close()` resolves. */
  | 'closes end'
  /**
   * Two holders of an exclusive lock overlap only if the earlier holder was paused or has already been told to stop.
   * A holder that can renew its lock does not lose it. Revoked locks are exempt.
   */
  | 'one holder'
  /** Fencing tokens grow, and a write that is conditional on a lock is applied only while that lock is held. */
  | 'fencing'
  /**
   * No occurrence of a scheduled job starts twice, and every skipped occurrence is recorded. A run that a shutdown
   * interrupted is not recorded as successful. The schedule's stored record stays bounded in size.
   */
  | 'schedules'
  /**
   * A write is applied at most once: exactly once if it succeeds, and never if its error says that it had no effect.
   * A custom state machine applies the commands from one node in the order of their calls.
   */
  | 'writes'
  /**
   * The `now` of a custom state machine neither goes back nor stands still, and stays within the range of the clocks. A
   * timer for a time of day fires at most once, and not before its time.
   */
  | 'time'
  /** A view shows only what its user may see, for its own arguments. Users share the turns and the memory of views. */
  | 'views'
  /**
   * Reads are not stale, and watches of keys miss no changes. A mirror (a client's local copy of keys) matches the
   * store at one revision. If it stays out of date, it reports that it is disconnected.
   */
  | 'freshness'
  /** An application that reaches a working majority is served. One that is not served gets an error or a warning. */
  | 'progress'
  /** Tasks keep running and problems are reported as the documentation says. Calls end within their time limits. */
  | 'documented behaviour'
  /** A node whose reads keep failing is not ready. `explain()` does not say `healthy` while writes keep failing. */
  | 'readiness';

/** What every run of a script reports. */
export interface ScriptReport<Script> extends RunCounts {
  /** The script that was run. */
  readonly script: Script;
  /** The first violated rule, if any. */
  readonly finding: RuntimeFinding | undefined;
  /** Hash of all events. Equal scripts give equal hashes. */
  readonly traceHash: string;
  /** Virtual time in milliseconds. */
  readonly virtualMs: number;
  /** Virtual milliseconds from the end of the faults until the recovery was complete. */
  readonly recoveryMs: number;
}

/** Receives one line of the log of a run. */
export type LogListener = (line: string) => void;

/** Holds the state of a run: its event queue, virtual time, log, coverage and first violated rule. */
export class World extends EventQueue {
  /** Number of times that each situation was reached. */
  readonly coverage = new Coverage();
  /** Number of injected faults, by kind. */
  readonly faults = new Coverage();
  /** The simulated machine whose code is running now; `undefined` during an event of the simulator itself. */
  running: object | undefined;
  readonly #settle = promiseSettler(() => {
    this.running = undefined;
  });
  readonly #log: LogListener | undefined;
  #finding: RuntimeFinding | undefined;
  #isPassed = false;

  /** @param log - Receives the log. Without it, no lines are formatted. */
  constructor(log?: LogListener) {
    super();
    this.#log = log;
  }

  /** Virtual time in milliseconds. */
  get nowMs(): number {
    return this.nowUs / 1000;
  }

  /** Resolves after some virtual time. */
  pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.after(delayMs * 1000, resolve));
  }

  /**
   * Waits for a condition. `whyNot` returns the reason why the condition is not met yet, or false once it is met. After
   * `limitMs`, that reason is reported as a violation of `rule`.
   */
  async until(rule: RuntimeRule, whyNot: () => string | false, limitMs = 60_000): Promise<void> {
    const endMs = this.nowMs + limitMs;
    for (let reason = whyNot(); reason !== false; reason = whyNot()) {
      if (this.nowMs >= endMs) this.fail(rule, `after ${limitMs} ms without faults, ${reason}`);
      await this.pause(20);
    }
  }

  /** Lets a task run in the background. Its rejection ends the run. */
  spawn(task: Promise<unknown>): void {
    task.catch((error: unknown) => this.fail('no uncaught exception', describeError(error)));
  }

  /** Returns the report of a run that has ended. */
  report<Script>(script: Script, answered: number, recoveryMs: number): ScriptReport<Script> {
    return {
      script,
      finding: this.#finding,
      traceHash: this.traceHash(),
      virtualMs: this.nowMs,
      events: this.ran,
      answered,
      recoveryMs,
      faults: this.faults.counts(),
      coverage: this.coverage.counts(),
    };
  }

  /** Counts a situation that was reached. */
  reach(situation: string): void {
    this.coverage.reach(situation);
  }

  /** Writes a line to the log. */
  log(who: string, text: () => string): void {
    this.#log?.(`${(this.nowMs / 1000).toFixed(6).padStart(11)} ${who.padEnd(4)} ${text()}`);
  }

  /** Records a violated rule, which ends the run. Later violations are ignored. */
  fail(rule: RuntimeRule, message: string): void {
    if (this.#finding !== undefined) return;
    this.#finding = { rule, message, atMs: this.nowMs };
    this.log('', () => `FOUND ${rule}: ${message}`);
  }

  /** Marks the current event as having had no effect, so that the next one can run without waiting for promises. */
  pass(): void {
    this.#isPassed = true;
  }

  /** Runs events until a task has ended or a rule was violated. */
  runUntil(task: Promise<void>): Promise<void> {
    let isOver = false;
    this.spawn(
      task.then(() => {
        isOver = true;
      }),
    );
    return new Promise((resolve) => {
      const goOn = () => {
        do {
          if (isOver || this.#finding !== undefined) return resolve();
          this.#isPassed = false;
          this.#runNext();
        } while (this.#isPassed);
        this.#settle(goOn);
      };
      this.#settle(goOn);
    });
  }

  #runNext(): void {
    try {
      if (!this.runNext(Number.POSITIVE_INFINITY)) throw new Error('the event queue is empty');
    } catch (error) {
      this.fail('no uncaught exception', describeError(error));
    }
  }
}

/** Returns the stack of an error and its causes, as text. */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause === undefined ? '' : `\ncaused by ${describeError(error.cause)}`;
  return `${error.stack ?? error.message}${cause}`;
}

/**
 * Simulated events are chained with `process.nextTick`, which starves the real event loop. After this many ticks, the
 * loop gets a turn, so that Node.js can report unhandled rejections.
 */
const settlesPerTurn = 1000;

/** Calls a function after all promises that can settle have settled. */
type Settle = (callback: () => void) => void;

/**
 * Returns the platform's fastest way to run code after all promises: `process.nextTick` on Node.js, which runs after
 * all microtasks, otherwise `setImmediate` or `setTimeout`.
 *
 * @param onSettled - Called as soon as the promises have settled, before the real event loop gets a turn. Unused on a
 * platform without `process.nextTick`.
 */
function promiseSettler(onSettled: () => void): Settle {
  // biome-ignore lint/style/noRestrictedGlobals: only the platform knows when a turn of the event loop ends
  const platform = globalThis;
  const turn: Settle = Reflect.get(platform, 'setImmediate') ?? Reflect.get(platform, 'setTimeout');
  const nextTick: Settle | undefined = Reflect.get(platform, 'process')?.nextTick;
  if (nextTick === undefined) return (callback) => turn(callback);
  const settledAlready = Promise.resolve();
  let settled = 0;
  return (callback) => {
    const afterPromises = () => {
      onSettled();
      if (++settled % settlesPerTurn === 0) turn(callback);
      else callback();
    };
    // Call `nextTick` from a microtask, so that its callback runs after all microtasks. If `nextTick` were called
    // directly, the callback would run before them.
    void settledAlready.then(() => nextTick(afterPromises));
  };
}
