/**
 * Builds a package with one planted bug. The bug is inserted while the source is bundled, so the code that users run is
 * not affected. A bug is defined by a piece of source text and its replacement. If the text no longer exists in the
 * source, loading the bug fails.
 */
import * as fs from 'node:fs/promises';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { compileFunction } from 'node:vm';
import type { Plugin } from 'esbuild';
import type { MakePaxosEngine } from '../paxos-subject.js';
import type { MakeRaftEngine, RaftSubject } from '../raft-subject.js';
import type { EngineName, SimulationSubject } from '../simulation-subject.js';
import type { OpenWal } from '../wal-subject.js';

/** A planted bug. */
export interface PlantedBug {
  /** Short name. */
  readonly name: string;
  /** What the bug does, and where it occurred or is described. */
  readonly about: string;
  /** The engine to run. The bug may be in the engine or in another component. Default: Raft. */
  readonly engine?: EngineName;
  /** Builds the system under test with the bug, for fault injection runs. */
  load(): Promise<SimulationSubject>;
}

/** A planted bug in Raft or in a component that runs with it. */
export interface PlantedRaftBug extends PlantedBug {
  load(): Promise<RaftSubject>;
}

/**
 * Returns a bug by its name.
 *
 * @param name - Name of the bug.
 * @param bank - The bugs to search.
 * @throws Error listing all bugs when there is none with this name.
 */
export function bugNamed<Bug extends { readonly name: string }>(name: string, bank: readonly Bug[]): Bug {
  const bug = bank.find((candidate) => candidate.name === name);
  if (bug !== undefined) return bug;
  throw new Error(`unknown bug ${name}; choose from ${bank.map((known) => known.name).join(', ')}`);
}

/** A replacement in one source file. */
export interface SourceChange {
  /** Package and file, such as `raft/election.ts`. */
  readonly file: string;
  /** The text to replace. It must occur exactly once. */
  readonly from: string;
  /** The replacement. */
  readonly to: string;
}

/**
 * Builds and loads the Raft engine with changes.
 *
 * @throws Error when a text does not occur exactly once in its file: the source has changed, and the planted bug must
 * be updated.
 */
export async function loadChangedRaft(changes: readonly SourceChange[]): Promise<MakeRaftEngine> {
  const loaded = await loadChanged<typeof import('@synod/raft')>('@synod/raft', 'index.ts', changes);
  return loaded.createRaftEngine;
}

/**
 * Builds and loads Multi-Paxos with changes.
 *
 * @throws Error when a text does not occur exactly once in its file.
 */
export async function loadChangedPaxos(changes: readonly SourceChange[]): Promise<MakePaxosEngine> {
  const loaded = await loadChanged<typeof import('@synod/paxos')>('@synod/paxos', 'index.ts', changes);
  return loaded.createMultiPaxosEngine;
}

/**
 * Builds and loads the write-ahead log with changes.
 *
 * @throws Error when a text does not occur exactly once in its file.
 */
export async function loadChangedWal(changes: readonly SourceChange[]): Promise<OpenWal> {
  const loaded = await loadChanged<typeof import('@synod/storage-wal/portable')>(
    '@synod/storage-wal',
    'portable.ts',
    changes,
  );
  return loaded.openWal;
}

/**
 * Builds and loads a package with changes.
 *
 * @param packageName - Name of the package.
 * @param entry - Entry file in the package's source.
 * @param changes - The changes, in this package or in packages that it imports.
 * @throws Error when a text does not occur exactly once in its file.
 */
export async function loadChanged<Module>(
  packageName: string,
  entry: string,
  changes: readonly SourceChange[],
): Promise<Module> {
  const packageFile = createRequire(import.meta.url).resolve(`${packageName}/package.json`);
  const source = path.join(path.dirname(packageFile), 'src', entry);
  const applied = new Set<SourceChange>();
  // Imported only when needed, because loading esbuild takes longer than a short run.
  const { build } = await import('esbuild');
  const { outputFiles } = await build({
    entryPoints: [source],
    bundle: true,
    write: false,
    format: 'cjs',
    platform: 'node',
    target: 'node20',
    conditions: ['@synod/source'],
    logLevel: 'silent',
    plugins: [changing(changes, applied)],
  });
  const missed = changes.find((change) => !applied.has(change));
  if (missed !== undefined) throw new Error(`${missed.file} is not part of the build of ${packageName}`);
  const code = `'use strict'; ${outputFiles[0]?.text ?? ''}\nreturn module.exports;`;
  const evaluate = compileFunction(code, ['module', 'require'], { filename: 'planted-bug.js' });
  return evaluate({}, createRequire(packageFile));
}

function changing(changes: readonly SourceChange[], applied: Set<SourceChange>): Plugin {
  return {
    name: 'planted-bug',
    setup: ({ onLoad }) => {
      // esbuild reads all other files itself, which is much faster.
      const filter = new RegExp(`(${changes.map(({ file }) => path.basename(file)).join('|')})$`);
      onLoad({ filter }, async ({ path: file }) => {
        let contents = await fs.readFile(file, 'utf8');
        const place = file
          .split(path.sep)
          .join('/')
          .replace(/^.*\/([^/]+)\/src\//, '$1/');
        for (const change of changes) {
          if (change.file !== place) continue;
          if (contents.split(change.from).length !== 2)
            throw new Error(`${change.file} must contain this text exactly once: ${change.from}`);
          contents = contents.replace(change.from, () => change.to);
          applied.add(change);
        }
        return { contents, loader: 'ts' };
      });
    },
  };
}
