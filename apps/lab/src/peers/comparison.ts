/** A comparison of one of our packages with its peers, the best npm packages for the same job. */
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

/** What to compare for one package. */
export interface Comparison {
  /** The peers, as `name@version`. They are installed into a temporary directory, without running their scripts. */
  readonly peers: readonly string[];
  /** What an application imports from each package: exported names by module. */
  readonly imports: readonly (readonly [module: string, names: string])[];
  /**
   * Prepares the jobs.
   *
   * @param loadPeer - Loads the installed peers.
   * @param closed - Aborts after the last job, for releasing sockets.
   */
  jobs(loadPeer: NodeJS.Require, closed: AbortSignal): Jobs | Promise<Jobs>;
}

/** For each job, the candidates that do it. Times are given relative to the first. */
export type Jobs = Readonly<Record<string, Readonly<Record<string, Repeat>>>>;

/** Does a job `count` times. */
export type Repeat = (count: number) => void | Promise<void>;

/** Creates a {@link Repeat} from a function that does the job once. */
export function repeating(once: () => unknown): Repeat {
  return (count) => {
    for (let done = 0; done < count; done++) once();
  };
}

/**
 * Bundles and minifies some exports of a module with all that they need, except Node's modules and native code.
 *
 * @param resolveDir - Directory from which the module is resolved.
 */
export async function bundle(module: string, names: string, resolveDir: string) {
  const { outputFiles } = await build({
    stdin: { contents: `export { ${names} } from '${module}';`, resolveDir },
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'node',
    external: ['*.node'],
    write: false,
    logLevel: 'error',
  });
  const text = outputFiles.map((file) => file.text).join('');
  return { text, gzippedBytes: gzipSync(text).length };
}

/** A directory from which our own packages are resolved. */
export const ownDirectory = fileURLToPath(new URL('.', import.meta.url));
