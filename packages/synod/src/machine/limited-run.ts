/**
 * Limits the time and the memory of the application's code. Node.js can interrupt code only after a time. So the first
 * attempt gets too little time to fill the memory, and each further one gets more, unless the memory has shrunk.
 * An interruption skips `finally` blocks, so this is only for a node that may otherwise hang or crash.
 */
import { AsyncResource, executionAsyncId } from 'node:async_hooks';
import v8 from 'node:v8';
import { type Context, createContext, runInContext } from 'node:vm';
import { describeThrown } from '@synod/core/toolkit';
import type { ClusterNode } from '@synod/node';
import { freeMemory, warn } from '@synod/node/internal';
import { tryDescriptors } from '@synod/node/internal/tasks';
import { resetEncoder } from '../state/codec.js';
import { Transaction } from '../state/transaction.js';
import { withoutExit } from './run-handler.js';

/** The result of an attempt, or the time for the next one in milliseconds, or the limit that the code has exceeded. */
export type Attempt<Value> = { readonly value?: Value; readonly nextMs?: number; readonly excess?: string };

/** Lowest time limit, so that a busy machine is not mistaken for a slow handler. In milliseconds. */
const limitMsMin = 500;
/** The fastest allocation that is expected. */
const bytesPerMs = 2 * 2 ** 20;
/** Bounds of the memory that counts as free. V8 ends the process when one array reaches 1 GiB. */
const roomBytesMin = 2 ** 26;
const roomBytesMax = 2 ** 30;
let context: Context | undefined;

/** Returns the time for which code of the application may block a node, in milliseconds. */
export function limitMsOf({ settings }: ClusterNode<unknown>): number {
  return Math.max(limitMsMin, Math.floor(0.75 * settings.electionTimeoutMs));
}

/**
 * Makes one attempt, for which Node.js starts a thread. The first never fails for its time, because the process may
 * have been paused. Nodes without files, which may run in virtual time, interrupt nothing.
 */
export function runLimited<Value>(
  node: ClusterNode<unknown>,
  work: () => Value,
  ms?: number,
  nameOf = () => 'migrate',
): Attempt<Value> {
  const { directory } = node.platform;
  // Node.js aborts the process if the thread gets no file descriptors: it needs five, and the rest is for other threads.
  if (directory === undefined || tryDescriptors(16, directory) !== undefined)
    return { value: withoutExit(nameOf, work) };
  const freeBytes = freeMemory();
  const limitMs = limitMsOf(node);
  const roomBytes = Math.min(Math.max(roomBytesMin, freeBytes), roomBytesMax);
  const timeoutMs = Math.ceil(ms ?? Math.min(limitMs, roomBytes / bytesPerMs));
  // An interrupted `AsyncLocalStorage.run` leaves its store in the current scope.
  const run = () => new AsyncResource('synod').runInAsyncScope(() => runFor(timeoutMs, work));
  const cpuBefore = process.cpuUsage();
  const value = withoutExit(nameOf, () => catchingRejections(nameOf, run));
  if (value !== undefined) return { value };
  const { user, system } = process.cpuUsage(cpuBefore);
  const share = (freeBytes - freeMemory()) / roomBytes;
  // The next attempt must not count this garbage.
  if (Math.abs(share) > 1 / 8) node.platform.memory?.collect();
  if (share > 1 / 3) return { excess: `more than ${Math.floor(roomBytes / 3 / 2 ** 20)} MiB of memory` };
  if (ms === limitMs) return { excess: `more than ${limitMs} ms` };
  if (Math.abs(share) <= 1 / 32) return { nextMs: Math.min(limitMs, 3 * timeoutMs) };
  // On a busy machine, the next attempt can run much faster. At full speed, it would fill half of the room in this time.
  const safeMs = (user + system) / 1000 / Math.abs(2 * share);
  return { nextMs: Math.min(limitMs, 1.5 * timeoutMs, Math.max(1.125 * timeoutMs, safeMs)) };
}

/** An asynchronous function that a handler calls can end the process by an unhandled rejection. Bun has no such hook. */
function catchingRejections<Value>(nameOf: () => string, run: () => Value): Value {
  if (process.versions.bun) return run();
  const started = new Map<Promise<unknown>, string>();
  const stop = v8.promiseHooks.onInit((promise) => started.set(promise, nameOf()));
  try {
    return run();
  } finally {
    stop();
    for (const [promise, name] of started)
      promise.catch((error) =>
        warn(
          `${name} has started asynchronous work, which must be done outside of handlers: ${describeThrown(error)}`,
        ),
      );
  }
}

function runFor<Value>(timeout: number, work: () => Value): Value | undefined {
  context ??= createContext();
  const sandbox = Object.assign(context, { work });
  const asyncId = executionAsyncId();
  try {
    // The outer transaction restores the globals that the inner ones replace.
    return new Transaction().run({}, () =>
      runInContext('work()', sandbox, { timeout, displayErrors: false }),
    );
  } catch (error) {
    if (Reflect.get(Object(error), 'code') !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    resetEncoder();
    if (executionAsyncId() !== asyncId) leaveAsyncScopes(error);
    return undefined;
  } finally {
    context.work = undefined;
  }
}

/**
 * Node.js ends the process if a scope of an `AsyncResource` is never left. Only its private handling of uncaught
 * exceptions leaves all scopes, so that is called while the events of the process reach no listener.
 */
function leaveAsyncScopes(error: unknown): void {
  const own = Object.getOwnPropertyDescriptor(process, 'emit');
  Object.defineProperty(process, 'emit', { value: () => true, configurable: true });
  Reflect.get(process, '_fatalException')?.(error);
  if (own === undefined) Reflect.deleteProperty(process, 'emit');
  else Object.defineProperty(process, 'emit', own);
}
