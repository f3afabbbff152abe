/**
 * Divides each turn of the event loop among all work that can pile up, so that heartbeats and the messages of peers
 * never wait long. Node.js reads up to 2 MiB from every socket before it runs a timer, and one event can wake thousands
 * of calls.
 *
 * Each turn has a time budget: one part for the requests of clients, and a reserved part for applying entries and for
 * snapshots. Between its steps, work checks whether time is left. Besides reading the clock, the scheduler counts a
 * small fixed cost for each step. The budget therefore also runs out in a simulation, whose clock does not advance
 * while code runs.
 */
import type { Clock, Defer } from '@synod/core';

/** The budget of a turn, in milliseconds. A step that has begun can exceed it. */
const turnMs = 15;
/** The part of `turnMs` that clients cannot use, so that applying entries and snapshots progress under any load. */
const reservedMs = 5;
const clientsMs = turnMs - reservedMs;
/** The least time that a waiting task gets. */
const shareMsMin = 0.1;
/** The default cost that is counted for one step. */
const stepMsMin = 0.004;
/** The cost that is counted for one step of a snapshot. These steps are limited by size, and are not timed. */
const snapshotStepMs = 2;
/** The cost that is counted for a task of a {@link WorkQueue}. It covers the promise callbacks that run afterwards. */
const queuedTaskMs = 0.04;

/** The time budget of one event loop. Nodes that share an event loop should share a scheduler. */
export class Scheduler {
  readonly #clock: Clock;
  readonly #defer: Defer;
  #isInTurn = false;
  /**
   * The clients' part of a turn begins with their first step. It ends when the clock reaches `#endMs`, or when the
   * counted cost of their steps, `#countedMs`, reaches `clientsMs`.
   */
  #endMs: number | undefined;
  #countedMs = 0;
  /** The running task must stop when the clock reaches `#shareEndMs`, or `#countedMs` reaches `#shareCountedMsMax`. */
  #shareEndMs = 0;
  #shareCountedMsMax = 0;
  /** Tasks that wait for time, oldest first. */
  readonly #waiting = new Set<() => void>();
  /**
   * Number of callbacks that are scheduled to run waiting tasks. Each runs only one task, so that the task's promise
   * callbacks run, and use up time, before the next task starts.
   */
  #runners = 0;
  #reservedUsedMs = 0;
  /** Number of users of the reserved part in this turn, and in the one before. */
  #claims = 0;
  #claimsBefore = 1;

  /** @param defer - Runs a function in the next turn. */
  constructor(clock: Clock, defer: Defer) {
    this.#clock = clock;
    this.#defer = defer;
  }

  /**
   * Returns whether work for clients may go on. If not, the caller passes the rest to {@link Scheduler.later}.
   *
   * @param stepMs - The least time that the step counts as, in milliseconds.
   */
  hasTime(stepMs = stepMsMin): boolean {
    const nowMs = this.#clock.now();
    this.#startClients(nowMs);
    if (nowMs >= this.#shareEndMs || this.#countedMs >= this.#shareCountedMsMax) return false;
    this.#countedMs += stepMs;
    return true;
  }

  /**
   * Runs a task when a turn has time for it. Waiting tasks run in order and get equal shares of a turn. A task that is
   * already waiting is not added again.
   */
  later(task: () => void): void {
    this.#startTurn();
    this.#waiting.add(task);
    if (this.#runners >= Math.min(this.#waiting.size, clientsMs / shareMsMin)) return;
    this.#runners++;
    this.#defer(this.#runOldest);
  }

  /** Removes a task that waits. */
  cancel(task: () => void): void {
    this.#waiting.delete(task);
  }

  /** Like {@link Scheduler.later}, as a promise. */
  wait(): Promise<void> {
    return new Promise((resolve) => this.later(resolve));
  }

  /**
   * Takes a share of the reserved part of this turn, for work that is done now and without a pause. The caller always
   * does one step. After each step it calls the returned function, which tells whether there is time for another.
   */
  reserve(): () => boolean {
    this.#startTurn();
    this.#claims++;
    const startMs = this.#clock.now();
    const usedBeforeMs = this.#reservedUsedMs;
    const shareMs = Math.min(reservedMs / this.#claimsBefore, reservedMs - usedBeforeMs);
    let steps = 0;
    return () => {
      const usedMs = Math.max(++steps * stepMsMin, this.#clock.now() - startMs);
      this.#reservedUsedMs = usedBeforeMs + usedMs;
      return usedMs < shareMs;
    };
  }

  /** Resolves in the next turn, for one step of a snapshot. The step counts towards the reserved part of that turn. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) =>
      this.#defer(() => {
        this.#startTurn();
        this.#claims++;
        this.#reservedUsedMs += snapshotStepMs;
        resolve();
      }),
    );
  }

  #startTurn(): void {
    if (this.#isInTurn) return;
    this.#isInTurn = true;
    this.#defer(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    this.#isInTurn = false;
    this.#endMs = undefined;
    this.#claimsBefore = Math.max(1, this.#claims);
    this.#countedMs = this.#reservedUsedMs = this.#claims = 0;
  };

  /** Returns the end of the clients' part of this turn. */
  #startClients(nowMs: number): number {
    if (this.#endMs !== undefined) return this.#endMs;
    this.#startTurn();
    this.#shareCountedMsMax = clientsMs;
    this.#endMs = this.#shareEndMs = nowMs + clientsMs;
    return this.#endMs;
  }

  readonly #runOldest = (): void => {
    const nowMs = this.#clock.now();
    const endMs = this.#startClients(nowMs);
    const [task] = this.#waiting;
    try {
      if (task === undefined || nowMs >= endMs || this.#countedMs >= clientsMs) return;
      const shareMs = Math.max(shareMsMin, clientsMs / this.#waiting.size);
      this.#shareEndMs = Math.min(endMs, nowMs + shareMs);
      this.#shareCountedMsMax = Math.min(clientsMs, this.#countedMs + shareMs);
      this.#waiting.delete(task);
      task();
    } finally {
      if (this.#waiting.size >= this.#runners) this.#defer(this.#runOldest);
      else this.#runners--;
    }
  };
}

/** A queue of similar tasks. The scheduler treats it as a single task, so a long queue does not starve other work. */
export class WorkQueue {
  /** The tasks that wait, oldest first. Only this class changes the list. */
  readonly waiting: (() => void)[] = [];
  readonly #scheduler: Scheduler;
  #isPaused = false;

  /** Creates an empty queue. */
  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Whether a task would have to wait. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Runs a task now, or queues it if earlier tasks have used up the time. The task must not throw. */
  run(task: () => void): void {
    if (this.#isPaused) return void this.waiting.push(task);
    task();
    this.count(queuedTaskMs);
  }

  /** Counts the cost `stepMs` for a task that the caller has run without `run`. Pauses the queue if time is up. */
  count(stepMs?: number): void {
    if (!this.#isPaused && !this.#scheduler.hasTime(stepMs)) this.#pause();
  }

  #pause(): void {
    this.#isPaused = true;
    this.#scheduler.later(() => this.#resume());
  }

  #resume(): void {
    this.#isPaused = false;
    let count = 0;
    try {
      while (!this.#isPaused && count < this.waiting.length) this.run(this.waiting[count++] as () => void);
    } finally {
      this.waiting.splice(0, count);
      // After an exception, the remaining tasks continue in another turn.
      if (!this.#isPaused && this.waiting.length > 0) this.#pause();
    }
  }
}
