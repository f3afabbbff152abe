/**
 * Runs a node as a child process. The child shuts down on a signal, or when its parent has exited. It detects the
 * parent's exit through the IPC channel, which closes even if the parent is killed.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { NodeId } from '@synod/core';
import type { ProcessDocument } from '@synod/telemetry';
import type { NodeFaults } from './node-faults.js';
import type { WorkerFaults, WorkerHoldings } from './worker-settings.js';

/** Messages that a node's process sends to its parent over the IPC channel. */
export type NodeReport =
  /** Clients and peers can connect. A worker names its address, which differs at each start. */
  | { readonly type: 'listening'; readonly address?: string }
  /** A worker of the demo has gained or lost the leadership, or a part of the work that the workers share. */
  | ({ readonly type: 'holding' } & WorkerHoldings)
  /** The node is exiting because of an error. */
  | { readonly type: 'failed'; readonly message: string };

/** Receives the output of nodes. */
export interface NodeOutput {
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

/** Starts, kills and restarts the process of one node, or of one worker of the demo. */
export class NodeProcess {
  readonly #id: NodeId;
  readonly #arguments: readonly string[];
  readonly #output: NodeOutput;
  readonly #env: NodeJS.ProcessEnv;
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #state: ProcessDocument['state'] = 'stopped';
  #startedAtMs = 0;
  #exit: ProcessDocument['exit'];
  #isStopRequested = false;
  #isPaused = false;
  #holdings: WorkerHoldings | undefined;
  #address: string | undefined;

  /**
   * @param programArguments - Program and arguments for `node`, such as `dist/main.js node --id n1 …`.
   * @param env - Additional environment variables.
   */
  constructor(
    id: NodeId,
    programArguments: readonly string[],
    output: NodeOutput,
    env: NodeJS.ProcessEnv = {},
  ) {
    this.#id = id;
    this.#arguments = programArguments;
    this.#output = output;
    this.#env = env;
  }

  /** Returns whether the process is running. */
  get isAlive(): boolean {
    return this.#child !== undefined;
  }

  /** Returns whether the process has exited without having been asked to. */
  get hasFailed(): boolean {
    return this.#exit !== undefined && !this.#isStopRequested;
  }

  /** Returns whether {@link setPaused} has paused the process. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Returns the worker's latest `holding` report; `undefined` before the first report and after the process exits. */
  get holdings(): WorkerHoldings | undefined {
    return this.#holdings;
  }

  /** Returns the address of the worker's latest process; `undefined` until that process listens. */
  get address(): string | undefined {
    return this.#address;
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
    const child = spawn(process.execPath, this.#arguments, {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...process.env, ...this.#env },
    });
    this.#child = child;
    this.#state = 'starting';
    this.#startedAtMs = Date.now();
    this.#exit = undefined;
    this.#address = undefined;
    this.#isStopRequested = false;
    for (const stream of [child.stdout, child.stderr]) {
      if (stream === null) continue;
      createInterface({ input: stream }).on('line', (line) => this.#output.onLine(this.#id, line));
    }
    let failure: string | undefined;
    child.on('message', (report: NodeReport) => {
      if (this.#child !== child) return;
      if (report.type === 'failed') failure = report.message;
      else if (report.type === 'holding') this.#holdings = report;
      else {
        this.#state = 'running';
        this.#address = report.address;
      }
    });
    this.#exited = new Promise<NonNullable<ProcessDocument['exit']>>((resolve) => {
      child.on('error', ({ message }) => resolve({ message }));
      child.on('exit', (code, signal) => {
        const message = failure ?? (signal === null ? `exited with code ${code}` : `killed by ${signal}`);
        resolve({ message, ...(code !== null && { code }), ...(signal !== null && { signal }) });
      });
    }).then((exit) => {
      this.#child = undefined;
      this.#holdings = undefined;
      this.#isPaused = false;
      this.#state = 'stopped';
      this.#exit = exit;
      if (!this.#isStopRequested) this.#output.onUnexpectedExit(this.#id, exit);
    });
  }

  /** Pauses or resumes the process, if it is running. */
  setPaused(isPaused: boolean): void {
    if (isPaused !== this.#isPaused && this.#child?.kill(isPaused ? 'SIGSTOP' : 'SIGCONT'))
      this.#isPaused = isPaused;
  }

  /** Sends the faults to inject to a node (see `fault-agent.ts`) or a worker. Does nothing if it has exited. */
  send(faults: NodeFaults | WorkerFaults): void {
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
    // A second signal would end the process without a shutdown.
    if (this.#isStopRequested) return await this.#exited;
    this.#isStopRequested = true;
    const child = this.#child;
    if (child === undefined) return;
    this.setPaused(false);
    // On Windows, every signal kills a process at once, so request the shutdown by closing the IPC channel.
    if (process.platform === 'win32' && child.connected) child.disconnect();
    else child.kill('SIGTERM');
    const killTimer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
    await this.#exited;
    clearTimeout(killTimer);
  }
}
