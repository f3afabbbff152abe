/**
 * Support for tests of real processes: child processes, waiting for conditions, reserved ports, temporary directories,
 * a proxy that injects faults, and skipping tests whose requirements are missing. Node.js only.
 * For Synod's own tests: it can change in any release.
 */
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import * as net from 'node:net';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

export { FaultProxy, type ProxiedConnection } from './fault-proxy.js';

/** Options of a {@link Subprocess}. */
export interface SubprocessOptions {
  /** Working directory. Default: that of this process. */
  readonly cwd?: string | URL | undefined;
  /** User id. Default: that of this process. */
  readonly uid?: number | undefined;
  /** Group id. Default: that of this process. */
  readonly gid?: number | undefined;
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** The whole standard input. Default: none. */
  readonly input?: string | Uint8Array | undefined;
  /** Whether standard input stays open, for writes to `child.stdin`. */
  readonly keepsInputOpen?: boolean | undefined;
  /** Whether to copy its standard error to that of this process. */
  readonly echoesErrors?: boolean | undefined;
  /** Maximum number of file descriptors. Default: the limit of this process. */
  readonly descriptorsMax?: number | undefined;
}

/** Result of a process that has ended. */
export interface Exited {
  /** Exit code, or `null` if a signal ended it. */
  readonly code: number | null;
  /** The signal that ended it, if any. */
  readonly signal: string | null;
  /** Its standard output. */
  readonly stdout: string;
  /** Its standard error. */
  readonly stderr: string;
}

/** The part of a test's context that skips the test, as in vitest. */
export interface SkippableTest {
  /** Ends the test as skipped, with a note for the report. */
  skip(note: string): unknown;
}

const isWindows = process.platform === 'win32';
/** Time limit for waits. It only has to catch hangs, so it is far longer than any step takes on a busy machine. */
const waitMsMax = 60_000;
/** Time between polls. Most polls are HTTP requests, so faster polling would use much of a test's CPU time. */
const pollIntervalMs = 50;
/** Captured output is trimmed to this many characters, keeping the end, whenever it exceeds twice this length. */
const outputLengthMax = 2 ** 24;
/**
 * The range for `reservePorts`. It starts above 10080, a port that `fetch` and browsers refuse. It ends below the ports
 * of `synod demo --port 0` (from 20000) and the ephemeral ports (from 32768 on Linux).
 */
const ports = { first: 10_100, end: 20_000, perBlock: 100 };

/** The process groups that may still have members, each with a promise for the end of its first process. */
const groups = new Map<number, Promise<unknown>>();
const directories: string[] = [];
/** Ports are reserved in blocks. This is the unused range of the block that this process reserved last. */
let block = { next: 0, end: 0 };
let watchdog: Writable | undefined;

/**
 * A child process, which the constructor starts. It has its own process group, as a command in a terminal has. The whole
 * group is killed by {@link cleanUp}, and at the latest when this process ends, even by SIGKILL. Windows has
 * no process groups, so there `cleanUp` kills the child's descendants only if the child is still running.
 */
export class Subprocess {
  /** Standard output since the last start. */
  stdout = '';
  /** Standard error since the last start. */
  stderr = '';
  /** Both outputs since the last start, in the order of their arrival. */
  output = '';
  /** The program and its arguments. */
  readonly command: readonly string[];
  readonly #options: SubprocessOptions;
  #run: { readonly child: ChildProcessWithoutNullStreams; readonly ended: Promise<Exited> };
  #isRunning = true;
  /** Emits `change` after new output and at the end of the process. */
  readonly #changes = new EventEmitter();

  constructor(command: readonly string[], options: SubprocessOptions = {}) {
    this.command = command;
    this.#options = options;
    this.#run = this.#spawn();
  }

  /** The process of the last start. */
  get child(): ChildProcessWithoutNullStreams {
    return this.#run.child;
  }

  /** Resolves when the process has ended and its output is complete. */
  get ended(): Promise<Exited> {
    return this.#run.ended;
  }

  /** Whether {@link ended} is still pending. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** The process id. Throws if the process has ended. */
  get pid(): number {
    if (!this.#isRunning || this.child.pid === undefined) throw this.#error('is not running');
    return this.child.pid;
  }

  /** Starts the process again, unless it is running. */
  start(): void {
    if (this.#isRunning) return;
    this.stdout = this.stderr = this.output = '';
    this.#isRunning = true;
    this.#run = this.#spawn();
  }

  /** Waits until the output contains a text or pattern, and returns the match. Rejects if the process ends first. */
  async printed(pattern: string | RegExp): Promise<readonly string[]> {
    const find = () =>
      typeof pattern === 'string' ? this.output.includes(pattern) && [pattern] : pattern.exec(this.output);
    const signal = AbortSignal.timeout(waitMsMax);
    while (!find() && this.#isRunning && !signal.aborted)
      await once(this.#changes, 'change', { signal }).catch(() => {});
    const match = find();
    if (!match) throw this.#error(`did not print ${pattern}`);
    return match;
  }

  /** Waits for the end of the process and returns its standard output. Rejects unless the exit code is 0. */
  async result(): Promise<string> {
    const { code, signal, stdout } = await this.ended;
    if (code !== 0) throw this.#error(`ended with ${signal ?? `exit code ${code}`}`);
    return stdout;
  }

  /** Sends a signal to the process, not to its group. Does nothing if it has ended. */
  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Sends a signal and waits for the end of the process. */
  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<Exited> {
    this.signal(signal);
    return await this.ended;
  }

  #spawn() {
    const { env, input, keepsInputOpen, echoesErrors, descriptorsMax, ...options } = this.#options;
    const limit = descriptorsMax ? ['sh', '-c', `ulimit -n ${descriptorsMax}; exec "$0" "$@"`] : [];
    const [program = '', ...args] = [...limit, ...this.command];
    // Clear the NODE_PATH that pnpm sets, because it lets imports succeed that would fail for users.
    const environment = { ...process.env, NODE_PATH: '', NO_COLOR: '1', ...env };
    const child = spawn(program, args, { ...options, env: environment, detached: !isWindows });
    child.on('error', ({ message }) => this.#append('stderr', message));
    for (const name of ['stdout', 'stderr'] as const)
      child[name].setEncoding('utf8').on('data', (text: string) => this.#append(name, text));
    if (echoesErrors) child.stderr.on('data', (text: string) => process.stderr.write(text));
    child.stdin.on('error', () => {});
    if (!keepsInputOpen) child.stdin.end(input);
    const ended = new Promise<Exited>((resolve) =>
      child.once('close', (code, signal) => {
        this.#isRunning = false;
        this.#changes.emit('change');
        updateWatchdog();
        resolve({ code, signal, stdout: this.stdout, stderr: this.stderr });
      }),
    );
    if (child.pid !== undefined) groups.set(child.pid, ended);
    updateWatchdog();
    return { child, ended };
  }

  #append(stream: 'stdout' | 'stderr', text: string): void {
    for (const name of [stream, 'output'] as const) {
      this[name] += text;
      if (this[name].length > 2 * outputLengthMax) this[name] = this[name].slice(-outputLengthMax);
    }
    this.#changes.emit('change');
  }

  #error(problem: string): Error {
    return new Error(`${this.command.join(' ')} ${problem}:\n${this.output.slice(-4000)}`);
  }
}

/** Runs a command and returns its standard output. Rejects with its output unless the exit code is 0. */
export function runCommand(...command: readonly string[]): Promise<string> {
  return new Subprocess(command).result();
}

/** Returns whether a process exists, or for a negative number a process group. */
export function isAlive(pid: number): boolean {
  return sendSignal(pid, 0);
}

/**
 * Returns the resident memory of a process in bytes.
 *
 * @param field - On Linux, `RssAnon` leaves out the part that is backed by files.
 */
export function residentBytes(pid: number, field: 'VmRSS' | 'RssAnon' = 'VmRSS'): number {
  const kibibytes =
    process.platform === 'linux'
      ? new RegExp(`${field}:\\s*(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]
      : spawnSync('ps', ['-o', 'rss=', '-p', String(pid)], { encoding: 'utf8' }).stdout;
  return Number(kibibytes) * 1024;
}

/** Creates a directory in `parent` whose name contains `name`, and returns its path. {@link cleanUp} removes it. */
export async function temporaryDirectory(name: string, parent = tmpdir()): Promise<string> {
  const directory = await fs.mkdtemp(path.join(parent, `synod-${name}-`));
  directories.push(directory);
  return directory;
}

/** Kills all subprocesses and their descendants, and waits for their end. */
export async function killSubprocesses(): Promise<void> {
  for (const group of groups.keys()) {
    if (isWindows) killTree(group);
    else sendSignal(-group, 'SIGKILL');
  }
  await Promise.all(groups.values());
}

/** Kills all subprocesses and removes all temporary directories. Pass it to `afterEach` or `afterAll`. */
export async function cleanUp(): Promise<void> {
  await killSubprocesses();
  for (const directory of directories.splice(0))
    await fs.rm(directory, { recursive: true, force: true, maxRetries: 20 });
}

/**
 * Polls until a function returns something other than `undefined` or `false`, and returns that.
 *
 * @param what - What is awaited, for the error message.
 * @param poll - An error that it throws ends the wait.
 * @param timeoutMs - Default: one minute.
 */
export async function waitFor<Value>(
  what: string,
  poll: () => Value | undefined | false | Promise<Value | undefined | false>,
  timeoutMs = waitMsMax,
): Promise<Value> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const value = await poll();
    if (value !== undefined && value !== false) return value;
    if (performance.now() > deadlineMs)
      throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}`);
    await sleep(pollIntervalMs);
  }
}

/**
 * Calls a function until it does not throw, and returns its result. After a minute, rejects with its last error.
 *
 * @param attempt - An assertion, or an operation that is safe to repeat.
 * @param isRetryable - An error for which it returns `false` is thrown at once.
 */
export async function eventually<Value>(
  attempt: () => Value | Promise<Value>,
  isRetryable: (error: unknown) => boolean = () => true,
): Promise<Value> {
  const deadlineMs = performance.now() + waitMsMax;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isRetryable(error) || performance.now() > deadlineMs) throw error;
    }
    await sleep(pollIntervalMs);
  }
}

/**
 * Reserves consecutive ports on 127.0.0.1 until this process ends, and returns the first. The ports are not given to
 * outgoing connections or to other callers in any process, so a server can start late or restart on its port. Listening
 * on port 0 is not enough for that, because another process can take the port while the server is down.
 *
 * @param count - 1 to 99.
 */
export async function reservePorts(count = 1): Promise<number> {
  if (count >= ports.perBlock) throw new RangeError(`count is ${count}: it must be below ${ports.perBlock}`);
  if (block.next + count > block.end) block = await reserveBlock();
  block.next += count;
  return block.next - count;
}

/** Reserves a port like {@link reservePorts}, and returns it as `127.0.0.1:PORT`. */
export async function reserveAddress(): Promise<string> {
  return `127.0.0.1:${await reservePorts()}`;
}

/**
 * Returns the title and the options of a test or suite that is skipped on other systems, with the reason in its title.
 *
 * @param system - `POSIX` is every system but Windows.
 *
 * @example
 * ```ts
 * it(...needs('POSIX', 'creates files for their owner only'), async () => {});
 * ```
 */
export function needs(system: 'POSIX' | 'Linux', title: string): [title: string, options: { skip: boolean }] {
  const skip = system === 'POSIX' ? isWindows : process.platform !== 'linux';
  return [`${title} (needs ${system})`, { skip }];
}

/**
 * Skips a test with the note "needs REQUIREMENT". If `CI` is set on Linux it throws instead, so that no test is left out
 * unnoticed.
 */
export function skipWithout(test: SkippableTest, requirement: string): void {
  if (process.env.CI && process.platform === 'linux') throw new Error(`this test needs ${requirement}`);
  test.skip(`needs ${requirement}`);
}

/** Calls {@link skipWithout} if a program is not on the PATH. */
export function requireProgram(test: SkippableTest, program: string, debianPackage: string): void {
  if (!isOnPath(program)) skipWithout(test, `${program} (Debian: ${debianPackage})`);
}

/** Skips a test unless the Kubernetes programs are on the PATH. It skips even in CI, as Debian lacks most of them. */
export function requireKubernetes(test: SkippableTest): void {
  for (const program of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubeadm', 'kubectl'])
    if (!isOnPath(program))
      test.skip(`needs ${program} 1.34 or later (conda-forge: kubernetes-server and kubernetes-client)`);
}

/** Skips a test unless this process may mount file systems. It skips even in CI, as containers rarely allow it. */
export function requireMount(test: SkippableTest): void {
  if (spawnSync('unshare', ['--mount', 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]).status !== 0)
    test.skip('needs root on Linux (to mount a small file system)');
}

function isOnPath(program: string): boolean {
  const file = isWindows ? `${program}.exe` : program;
  const folders = process.env.PATH?.split(path.delimiter) ?? [];
  return folders.some((folder) => existsSync(path.resolve(folder, file)));
}

/**
 * Reserves a free block of ports by listening on its last port, which acts as a lock between processes. The kernel
 * releases that port when this process ends.
 */
async function reserveBlock(): Promise<typeof block> {
  for (let first = ports.first; first < ports.end; first += ports.perBlock) {
    const end = first + ports.perBlock - 1;
    const guard = await tryListen(end);
    if (guard === undefined) continue;
    if (await areFree(first, end)) return { next: first, end };
    guard.close();
  }
  throw new Error(`all ports from ${ports.first} to ${ports.end - 1} are in use or reserved by other tests`);
}

async function areFree(first: number, end: number): Promise<boolean> {
  for (let port = first; port < end; port++) {
    const probe = await tryListen(port);
    if (probe === undefined) return false;
    await new Promise((resolve) => probe.close(resolve));
  }
  return true;
}

function tryListen(port: number): Promise<net.Server | undefined> {
  const server = net.createServer((socket) => socket.destroy()).unref();
  return new Promise((resolve) => {
    server.once('error', () => resolve(undefined));
    server.listen({ host: '127.0.0.1', port, exclusive: true }, () => resolve(server));
  });
}

/**
 * Sends the ids of the current process groups to a watchdog shell. When this process ends, the shell's input closes,
 * and the shell kills those groups. Unlike an `exit` handler, this also works if a test runner kills this process.
 */
function updateWatchdog(): void {
  // Forget groups that have no processes left, because their ids can be reused by unrelated processes.
  for (const group of groups.keys()) if (!isAlive(isWindows ? group : -group)) groups.delete(group);
  // Windows needs no watchdog, because there Node.js itself kills the children when this process ends.
  if (isWindows) return;
  if (watchdog === undefined) {
    const script = 'while read -r line; do last=$line; done; kill -s KILL -- $last';
    const shell = spawn('sh', ['-c', script], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
    shell.on('error', () => {}).unref();
    watchdog = shell.stdin.on('error', () => {});
  }
  watchdog.write(`${[...groups.keys()].map((group) => -group).join(' ')}\n`);
}

/** Kills a process of Windows and its descendants. */
function killTree(pid: number): void {
  spawnSync('taskkill', ['/pid', String(pid), '/t', '/f']);
  sendSignal(pid, 'SIGKILL');
}

function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
