/** Checks the calls that stay open, such as watches, again whenever the accounts may have changed. */
import type { Steps } from '@synod/core';
import type { Call } from '@synod/etcd-client/internal/wire';
import type { Scheduler } from '@synod/node';
import { isStepFull } from '@synod/node/internal/tasks';
import type { KvStateMachine } from '../kv/index.js';
import { inSlices, oneStep } from '../slices.js';
import type { AccessControl, Rule } from './access-control.js';

/** An authorized call that is still open. */
export interface OpenCall {
  /** Checks the call now, and ends it if that fails. Ask before sending data, because the other checks come later. */
  isAllowed(): boolean;
  /** Stops the checks. */
  release(): void;
}

/** The open calls of one node. They are checked in slices, because there can be hundreds of thousands. */
export class OpenCalls {
  readonly #access: AccessControl;
  readonly #scheduler: Scheduler;
  readonly #checks = new Set<() => Steps<void>>();
  #state: 'checked' | 'checking' | 'due' = 'checked';
  /** Whether authentication was enabled at the last change. While it stays disabled, no call can lose a right. */
  #isEnabled: boolean;

  constructor(access: AccessControl, machine: KvStateMachine, scheduler: Scheduler) {
    this.#access = access;
    this.#scheduler = scheduler;
    this.#isEnabled = access.accounts.isEnabled;
    const changed = () => void this.#checkAll();
    machine.subscribe({ onMetadata: changed, onRestore: changed });
  }

  /** Calls `end` if the caller of a call that has just been authorized no longer satisfies the rule. */
  follow(call: Call, rule: Rule, end: () => void): OpenCall {
    const recheck = this.#access.follow(call);
    const isAllowed = (): boolean => {
      if (recheck(rule)) return true;
      end();
      return false;
    };
    return { isAllowed, release: this.add(() => oneStep(() => void isAllowed())) };
  }

  /** Adds a check that takes several steps. Returns a function that removes it. */
  add(check: () => Steps<void>): () => void {
    this.#checks.add(check);
    return () => void this.#checks.delete(check);
  }

  async #checkAll(): Promise<void> {
    const wasEnabled = this.#isEnabled;
    this.#isEnabled = this.#access.accounts.isEnabled;
    if (!wasEnabled && !this.#isEnabled) return;
    const isRunning = this.#state !== 'checked';
    this.#state = 'due';
    if (isRunning) return;
    // The store reports a change while the node is still applying it.
    await Promise.resolve();
    while (this.#state === 'due') {
      this.#state = 'checking';
      await inSlices(this.#scheduler, this.#checkEach());
    }
    this.#state = 'checked';
  }

  *#checkEach(): Steps<void> {
    for (const check of [...this.#checks]) {
      if (this.#checks.has(check)) yield* check();
      if (isStepFull()) yield;
    }
  }
}
