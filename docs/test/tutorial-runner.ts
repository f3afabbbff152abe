/**
 * Follows a tutorial as its reader does, in an empty folder, with the built packages. It understands these steps:
 *
 * - "Save this as `NAME`" before a code block writes that file.
 * - "In `NAME`" before a `diff` block changes that file. The old lines of the block must occur in it exactly once.
 * - An `sh` block runs its `node` and `npx` commands in order, and each must succeed. A command that ends with the
 *   comment `# in its own terminal` keeps running. Only the packages that `npm install` names can be imported.
 * - A `text` block must equal what the commands since the previous `text` block have printed. If those that have ended
 *   printed nothing, the runner waits until the terminals have printed each line of the block.
 * - `<!-- varies PATTERN -->` before a `text` block exempts the matches of that regular expression from the comparison.
 * - "Stop `COMMAND` with Ctrl-C" takes one or more commands, and "Stop all programs with Ctrl-C" ends every terminal.
 * - "Delete the folder `NAME`".
 * - A block under `<summary><code>NAME</code></summary>` must equal that file.
 *
 * Each number from 7000 to 9999 is a port, and is replaced by a free one. Files must be formatted like the source.
 */
import { existsSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { expect } from 'vitest';
import { parseSteps, type Step, writeOf } from '../../.config/tutorial-steps.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const instructions =
  /Stop (all programs|`[^`]+`(?:(?:,| and)\s`[^`]+`)*)\swith\sCtrl-C|Delete the folder `(.+?)`/g;
const portNumbers = /\b[789]\d{3}\b/g;
const ownTerminal = /\s+# in its own terminal$/;

/**
 * Executes every step of a page, and returns the folder for further checks. Call `cleanUp` after the test.
 *
 * @param page - Path of the Markdown file, from the root of the repository.
 * @param change - Changes the page's text first.
 */
export async function followTutorial(page: string, change = (text: string) => text): Promise<Reader> {
  return followSteps(await stepsOf(page, change));
}

/** Returns the steps of a Markdown file. The last ones have the text after the last block, and no code. */
export async function stepsOf(page: string, change = (text: string) => text): Promise<Step[]> {
  return parseSteps(change(await fs.readFile(path.join(root, page), 'utf8')));
}

/** Executes steps, beginning in an empty folder that stands for the clone. Call `cleanUp` after the test. */
export async function followSteps(all: readonly Step[]): Promise<Reader> {
  const ports = new Map<string, string>();
  const shown = all.flatMap(({ text, code }) => `${text} ${code}`.match(portNumbers) ?? []);
  for (const port of new Set(shown)) ports.set(port, String(await reservePorts()));
  const folder = path.join(await temporaryDirectory('tutorial'), 'clone');
  await fs.mkdir(folder);
  const reader = new Reader(folder, ports);
  for (const step of all) await reader.follow(step);
  return reader;
}

/** The folder and the terminals of someone who follows a tutorial. */
export class Reader {
  /** The current directory. */
  folder: string;
  readonly #ports: ReadonlyMap<string, string>;
  /** The saved files, with the page's ports. */
  readonly #files = new Map<string, string>();
  /** By command. `seen` is the length of the output that an earlier step has caused. */
  readonly #terminals = new Map<string, { readonly program: Subprocess; seen: number }>();
  /** Output of the commands that have ended since the last `text` block. */
  #printed = '';

  constructor(folder: string, ports: ReadonlyMap<string, string>) {
    this.folder = folder;
    this.#ports = ports;
  }

  /** Returns a text, such as a URL, with the ports that are really used. */
  withFreePorts(text: string): string {
    return text.replace(portNumbers, (port) => this.#ports.get(port) ?? port);
  }

  /** Starts a command in the folder. */
  start(command: string): Subprocess {
    const [program, ...words] = this.withFreePorts(command).split(' ');
    if (program === 'node') return new Subprocess([process.execPath, ...words], { cwd: this.folder });
    if (program === 'npx')
      return new Subprocess([installed(`.bin/${words[0]}`), ...words.slice(1)], { cwd: this.folder });
    throw new Error(`the command "${command}" is unknown: a tutorial runs node, npx and npm install`);
  }

  /** Returns the program that a command has started in its own terminal. */
  terminalOf(command: string): Subprocess {
    return this.#terminals.get(command)?.program ?? expect.unreachable(`${command} was not started`);
  }

  /** Executes the instructions in the text of a step, and then its block. */
  async follow(step: Step): Promise<void> {
    const { text, language, code } = step;
    for (const [, programs, folder] of text.matchAll(instructions)) {
      if (programs !== undefined) await this.#stop(programs);
      if (folder !== undefined) await fs.rm(path.join(this.folder, folder), { recursive: true });
    }
    const write = writeOf(step, this.#files);
    const finished = /<summary><code>(.+?)<\/code><\/summary>\s*$/.exec(text)?.[1];
    if (write !== undefined) await this.#save(write.name, write.code);
    else if (finished !== undefined) expect(code, `the finished ${finished}`).toBe(this.#files.get(finished));
    else if (language === 'sh') for (const line of code.trim().split('\n')) await this.#run(line);
    else if (language === 'text') await this.#expect(code, /<!-- varies (.+) -->/.exec(text)?.[1]);
  }

  async #save(name: string, code: string): Promise<void> {
    if (/\.m?[jt]sx?$/.test(name)) {
      const format = [
        process.execPath,
        installed('@biomejs/biome/bin/biome'),
        'format',
        `--stdin-file-path=${name}`,
      ];
      const formatted = await new Subprocess(format, { cwd: root, input: code }).result();
      expect(code, `the format of ${name}`).toBe(formatted);
    }
    this.#files.set(name, code);
    await fs.writeFile(path.join(this.folder, name), this.withFreePorts(code));
  }

  async #run(line: string): Promise<void> {
    const command = line.replace(/\s+#.*/, '');
    if (/^(mkdir|cd|npm) /.test(command)) {
      for (const part of command.split(' && ')) await this.#setUp(part);
    } else if (ownTerminal.test(line)) {
      expect(this.#terminals.get(command)?.program.isRunning, `${command} is still running`).not.toBe(true);
      this.#terminals.set(command, { program: this.start(command), seen: 0 });
    } else {
      this.#printed += await this.start(command).result();
    }
  }

  /** Packages are links to those of the repository. install-into.test.ts tests the real installation. */
  async #setUp(command: string): Promise<void> {
    const words = command.split(' ').filter((word) => !word.startsWith('--'));
    const lastFolder = path.resolve(this.folder, words.at(-1) ?? '');
    if (command.startsWith('mkdir ')) await fs.mkdir(lastFolder);
    else if (command.startsWith('cd ')) this.folder = await fs.realpath(lastFolder);
    else if (command === 'npm pkg set type=module') await createProject(this.folder);
    else if (command.startsWith('npm install ')) await link(words.slice(2), this.folder);
    else if (command.startsWith('npm run install-into ')) {
      const [folder = '', ...names] = words.slice(3);
      const project = path.resolve(this.folder, folder);
      await createProject(project);
      await link(
        names.map((name) => (name === 'synod' ? name : `@synod/${name}`)),
        project,
      );
    }
  }

  async #expect(shown: string, varying = '(?!)'): Promise<void> {
    const comparable = (text: string) => text.replace(new RegExp(varying, 'gm'), '…').trim();
    const printed = this.#printed;
    this.#printed = '';
    if (printed !== '') return expect(comparable(this.#withShownPorts(printed))).toBe(comparable(shown));

    const terminals = [...this.#terminals.values()];
    const output = () => terminals.map(({ program, seen }) => program.output.slice(seen)).join('\n');
    const lines = () => comparable(this.#withShownPorts(output())).split('\n');
    await expect
      .poll(lines, { timeout: 60_000 })
      .toEqual(expect.arrayContaining(comparable(shown).split('\n')));
  }

  #withShownPorts(text: string): string {
    return this.#ports.entries().reduce((result, [shown, free]) => result.replaceAll(free, shown), text);
  }

  async #stop(programs: string): Promise<void> {
    const named = [...programs.matchAll(/`(.+?)`/g)].map(([, command = '']) => command);
    // What the others print from now on is the result of this step.
    for (const terminal of this.#terminals.values()) terminal.seen = terminal.program.output.length;
    for (const command of named.length > 0 ? named : [...this.#terminals.keys()]) {
      const program = this.terminalOf(command);
      this.#terminals.delete(command);
      if (!program.isRunning) await program.result();
      await program.stop('SIGINT');
    }
  }
}

async function createProject(folder: string): Promise<void> {
  await fs.mkdir(folder, { recursive: true });
  await fs.writeFile(path.join(folder, 'package.json'), '{ "type": "module" }');
}

async function link(packages: readonly string[], project: string): Promise<void> {
  for (const name of packages) {
    const place = path.join(project, 'node_modules', name);
    if (existsSync(place)) continue;
    await fs.mkdir(path.dirname(place), { recursive: true });
    await fs.symlink(await fs.realpath(installed(name)), place, 'junction');
  }
}

/** Returns the path of a package, or of a file in it, that the documentation or the repository depends on. */
function installed(name: string): string {
  const places = ['docs', '.'].map((folder) => path.join(root, folder, 'node_modules', name));
  return places.find((place) => existsSync(place)) ?? expect.unreachable(`docs does not depend on ${name}`);
}
