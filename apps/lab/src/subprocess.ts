/** Child processes: commands that run once, and processes that can be signalled, measured and started again. */
import { type ChildProcess, execFile, type SpawnOptions, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { waitFor } from './wait-for.js';

interface SubprocessOptions extends Pick<SpawnOptions, 'cwd' | 'uid' | 'gid'> {
  /** Additional environment variables. */
  readonly env?: NodeJS.ProcessEnv;
  /** The whole standard input. */
  readonly input?: string;
  /** Whether to copy its standard error to that of this process. */
  readonly echoesErrors?: boolean;
}

const outputLengthMax = 2 ** 20;
/** Unit of the times in `/proc/PID/stat`; see proc(5). */
const ticksPerSecond = 100;

/** A child process. The constructor starts it. */
export class Subprocess {
  /** The most recent output of the process on standard output and standard error since its last start. */
  output = '';
  readonly #command: readonly string[];
  readonly #options: SubprocessOptions;
  #child: ChildProcess | undefined;
  #exitCode: Promise<number | null> = Promise.resolve(null);

  constructor(command: readonly string[], options: SubprocessOptions = {}) {
    this.#command = command;
    this.#options = options;
    this.start();
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** The process id. Throws if the process has ended. */
  get pid(): number {
    if (this.#child?.pid === undefined) throw this.#error('is not running');
    return this.#child.pid;
  }

  /** Starts the process, unless it is running. */
  start(): void {
    if (this.isRunning) return;
    const [program = '', ...args] = this.#command;
    const { env, input, echoesErrors, ...options } = this.#options;
    const child = spawn(program, args, { ...options, env: { ...process.env, ...env } });
    const append = (text: unknown): void => {
      this.output = `${this.output}${text}`.slice(-outputLengthMax);
    };
    this.output = '';
    this.#child = child.on('error', append);
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', append);
    if (echoesErrors) child.stderr.pipe(process.stderr);
    child.stdin.on('error', () => {}).end(input);
    this.#exitCode = new Promise((resolve) =>
      child.once('close', (code) => {
        this.#child = undefined;
        resolve(code);
      }),
    );
  }

  /** Waits until the output contains a text. Rejects if the process ends first. */
  async untilPrinted(text: string): Promise<void> {
    const isPrinted = () => this.output.includes(text);
    await waitFor(text, async () => isPrinted() || !this.isRunning || undefined).catch(() => {});
    if (!isPrinted()) throw this.#error(`did not print "${text}"`);
  }

  /** Waits for the end of the process and returns its output. Rejects unless the exit code is 0. */
  async result(): Promise<string> {
    const code = await this.#exitCode;
    if (code !== 0) throw this.#error(`exited with ${code}`);
    return this.output.trim();
  }

  /** Sends a signal if the process is running. */
  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** Sends a signal and waits for the end of the process. */
  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.signal(signal);
    await this.#exitCode;
  }

  /** Returns the CPU time of all threads in seconds. Linux only. */
  cpuSeconds(): number {
    const fields = readFileSync(`/proc/${this.pid}/stat`, 'utf8')
      .replace(/^.*\) /, '')
      .split(' ');
    return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
  }

  /** Returns the resident memory in bytes: all of it, or only the part that is not backed by files. Linux only. */
  memoryBytes(field: 'VmRSS' | 'RssAnon' = 'VmRSS'): number {
    const status = readFileSync(`/proc/${this.pid}/status`, 'utf8');
    return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]) * 1024;
  }

  #error(problem: string): Error {
    return new Error(`${this.#command.join(' ')} ${problem}:\n${this.output.slice(-4000)}`);
  }
}

/**
 * Runs a command and returns its output.
 *
 * @throws Error with the command's error output.
 */
export async function runCommand(command: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(command, [...args]);
  return stdout;
}
