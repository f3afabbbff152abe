/**
 * Runs a node as a child process. The child shuts down on a signal, or when its parent has exited. It detects the
 * parent's exit through the IPC channel, which closes even if the parent is killed.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { NodeId } from '@synod/core';
import { fieldOf } from '@synod/telemetry/internal';
import type { NodeFaults } from '../faults/node-faults.js';
import type { ProcessDocument } from '../rest/rest-documents.js';

/** Messages that a node's process sends to its parent over the IPC channel. */
export type NodeReport =
  /** Clients and peers can connect. */
  | { readonly type: 'listening'; readonly clientUrl: string; readonly peerUrl: string }
  /** The node is exiting because of an error. */
  | { readonly type: 'failed'; readonly code: string; readonly message: string };

/** Options of a {@link NodeProcess}. */
export interface NodeProcessOptions {
  /** The node. */
  readonly id: NodeId;
  /** Program and arguments for `node`, such as `dist/main.js node --id n1 …`. */
  readonly programArguments: readonly string[];
  /** Called with every line that the node prints. */
  readonly onLine: (id: NodeId, line: string) => void;
  /** Called when the node exits without having been asked to. */
  readonly onUnexpectedExit: (id: NodeId, exit: NonNullable<ProcessDocument['exit']>) => void;
}

/**
 * Maximum time for a shutdown, in milliseconds. Longer than a node needs to transfer its leadership, complete its
 * requests and close.
 */
const stopTimeoutMs = 10_000;

/** Starts, kills and restarts the process of one node. */
export class NodeProcess {
  readonly #options: NodeProcessOptions;
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #state: ProcessDocument['state'] = 'stopped';
  #startedAtMs = 0;
  #exit: ProcessDocument['exit'];
  #report: NodeReport | undefined;
  #isStopRequested = false;
  #isPaused = false;

  /** @param options - Options. */
  constructor(options: NodeProcessOptions) {
    this.#options = options;
  }

  /** The node. */
  get id(): NodeId {
    return this.#options.id;
  }

  /** Returns whether the process is running. */
  get isAlive(): boolean {
    return this.#child !== undefined;
  }

  /** Returns whether {@link setPaused} has paused the process. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Returns the state of the process. */
  document(): ProcessDocument {
    const pid = this.#child?.pid;
    return {
      state: this.#state,
      startedAtMs: this.#startedAtMs,
      ...(pid === undefined ? {} : { pid }),
      ...(this.#exit === undefined ? {} : { exit: this.#exit }),
    };
  }

  /** Starts the process. Does nothing when it is running. */
  start(): void {
    if (this.#child !== undefined) return;
    const child = spawn(process.execPath, this.#options.programArguments, {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
    this.#child = child;
    this.#state = 'starting';
    this.#startedAtMs = Date.now();
    this.#exit = undefined;
    this.#report = undefined;
    this.#isStopRequested = false;
    for (const stream of [child.stdout, child.stderr]) {
      if (stream === null) continue;
      createInterface({ input: stream }).on('line', (line) => this.#options.onLine(this.id, line));
    }
    child.on('message', (message) => this.#handleMessage(message));
    this.#exited = new Promise((resolve) => {
      child.on('error', (error) => this.#handleExit(undefined, undefined, error.message, resolve));
      child.on('exit', (code, signal) =>
        this.#handleExit(code ?? undefined, signal ?? undefined, undefined, resolve),
      );
    });
  }

  /** Pauses or resumes the process, if it is running. */
  setPaused(isPaused: boolean): void {
    if (isPaused !== this.#isPaused && this.#child?.kill(isPaused ? 'SIGSTOP' : 'SIGCONT'))
      this.#isPaused = isPaused;
  }

  /** Sends faults to the agent in the process. Does nothing if the process has exited. */
  send(faults: NodeFaults): void {
    if (this.#child?.connected) this.#child.send(faults, () => {});
  }

  /** Kills the process with SIGKILL, as a crash would. Resolves when it has exited. */
  async kill(): Promise<void> {
    this.#isStopRequested = true;
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  /**
   * Asks the process to shut down and kills it if it is still running after ten seconds. Resolves when it has exited.
   */
  async stop(): Promise<void> {
    this.#isStopRequested = true;
    const child = this.#child;
    if (child === undefined) return;
    this.setPaused(false);
    child.kill('SIGTERM');
    const killTimer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
    await this.#exited;
    clearTimeout(killTimer);
  }

  #handleMessage(message: unknown): void {
    const report = readReport(message);
    if (report === undefined) return;
    this.#report = report;
    if (report.type === 'listening') this.#state = 'running';
  }

  #handleExit(
    code: number | undefined,
    signal: string | undefined,
    problem: string | undefined,
    resolve: () => void,
  ): void {
    if (this.#child === undefined) return;
    this.#child = undefined;
    this.#isPaused = false;
    this.#state = 'stopped';
    const message =
      problem ?? (this.#report?.type === 'failed' ? this.#report.message : exitMessage(code, signal));
    this.#exit = {
      message,
      ...(code === undefined ? {} : { code }),
      ...(signal === undefined ? {} : { signal }),
    };
    resolve();
    if (!this.#isStopRequested) this.#options.onUnexpectedExit(this.id, this.#exit);
  }
}

function exitMessage(code: number | undefined, signal: string | undefined): string {
  return signal === undefined ? `exited with code ${code}` : `killed by ${signal}`;
}

function readReport(message: unknown): NodeReport | undefined {
  const type = fieldOf(message, 'type');
  const text = (name: string): string => String(fieldOf(message, name));
  if (type === 'listening') return { type, clientUrl: text('clientUrl'), peerUrl: text('peerUrl') };
  if (type === 'failed') return { type, code: text('code'), message: text('message') };
  return undefined;
}
