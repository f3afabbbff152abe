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
 *
 * Each number from 7000 to 9999 is a port, and is replaced by a free one. Files must be formatted like the source.
 */
import { existsSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { expect } from 'vitest';

/** A code block, with the text between the previous block and it. */
interface Step {
  readonly text: string;
  readonly language: string;
  readonly code: string;
}

const root = fileURLToPath(new URL('../..', import.meta.url));
const steps = /(?<text>.*?)(?:^```(?<language>\w*)\n(?<code>.*?)^```$|(?!.))/gms;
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
  const markdown = change(await fs.readFile(path.join(root, page), 'utf8'));
  const ports = new Map<string, string>();
  for (const port of new Set(markdown.match(portNumbers))) ports.set(port, String(await reservePorts()));
  const reader = new Reader(await temporaryDirectory('tutorial'), ports);
  for (const { groups: { text = '', language = '', code = '' } = {} } of markdown.matchAll(steps))
    await reader.follow({ text, language, code });
  return reader;
}

/** The folder and the terminals of someone who follows a tutorial. */
export class Reader {
  readonly folder: string;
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
  async follow({ text, language, code }: Step): Promise<void> {
    for (const [, programs, folder] of text.matchAll(instructions)) {
      if (programs !== undefined) await this.#stop(programs);
      if (folder !== undefined) await fs.rm(path.join(this.folder, folder), { recursive: true });
    }
    const saved = /[Ss]ave\sthis\sas\s`(.+?)`/.exec(text)?.[1];
    if (saved !== undefined) await this.#save(saved, code);
    else if (language === 'diff')
      await this.#edit([...text.matchAll(/\bIn `(.+?)`/g)].at(-1)?.[1] ?? '', code);
    else if (language === 'sh') for (const line of code.trim().split('\n')) await this.#run(line);
    else if (language === 'text') await this.#expect(code, /<!-- varies (.+) -->/.exec(text)?.[1]);
  }

  async #save(name: string, code: string): Promise<void> {
    if (/\.m?[jt]s$/.test(name)) {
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

  async #edit(name: string, diff: string): Promise<void> {
    const before = diff.replace(/^\+.*\n|^[- ]/gm, '');
    const after = diff.replace(/^-.*\n|^[+ ]/gm, '');
    const parts = this.#files.get(name)?.split(before) ?? [];
    expect(parts.length - 1, `occurrences in ${name} of:\n${before}`).toBe(1);
    await this.#save(name, parts.join(after));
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

  /** The folder exists already, and packages are links to those of the repository. */
  async #setUp(command: string): Promise<void> {
    if (command === 'npm pkg set type=module')
      await fs.writeFile(path.join(this.folder, 'package.json'), '{ "type": "module" }');
    if (!command.startsWith('npm install ')) return;
    for (const name of command.split(' ').slice(2)) {
      if (name.startsWith('--')) continue;
      const link = path.join(this.folder, 'node_modules', name);
      await fs.mkdir(path.dirname(link), { recursive: true });
      await fs.symlink(await fs.realpath(installed(name)), link, 'junction');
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

/** Returns the path of a package, or of a file in it, that the documentation or the repository depends on. */
function installed(name: string): string {
  const places = ['docs', '.'].map((folder) => path.join(root, folder, 'node_modules', name));
  return places.find((place) => existsSync(place)) ?? expect.unreachable(`docs does not depend on ${name}`);
}
