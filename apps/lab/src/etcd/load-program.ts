/** Builds and runs the load generator in `apps/lab/etcd-load`, which uses etcd's Go client. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runCommand, Subprocess } from '@synod/testing/processes';

/** The flags of the load generator, which are described in its `main.go`. */
export interface Load {
  readonly workload: string;
  readonly count?: number;
  readonly inFlight?: number;
  readonly keys?: number;
  readonly pid?: number;
}

/** Where Debian installs the sources of Go libraries. */
const goPath = '/usr/share/gocode';
// Both paths are relative to `dist`.
const sources = fileURLToPath(new URL('../etcd-load', import.meta.url));
const program = fileURLToPath(new URL('../node_modules/.cache/etcd-load', import.meta.url));

/** Builds the load generator if it has changed. Rejects if Go or etcd's sources are missing. */
export async function buildLoadProgram(): Promise<void> {
  if (!existsSync(`${goPath}/src/go.etcd.io/etcd`)) throw new Error(`etcd's Go client is not in ${goPath}.`);
  const env = { GOPATH: goPath, GO111MODULE: 'off' };
  await new Subprocess(['go', 'build', '-buildvcs=false', '-o', program], { cwd: sources, env }).result();
}

/** Runs a workload and returns its times in seconds, by name. Rejects if any request fails. */
export async function runLoad<Name extends string = 'seconds'>(
  endpoints: readonly string[],
  load: Load,
): Promise<Record<Name, number>> {
  const flags = Object.entries({ endpoints, ...load }).map(([name, value]) => `-${name}=${value}`);
  return JSON.parse(await runCommand(program, ...flags));
}
