// Starts a cluster of three nodes and a gateway in a temporary directory, with fault injection and recording enabled.
import { fileURLToPath } from 'node:url';
import {
  reserveAddress,
  reservePorts,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';

const program = fileURLToPath(new URL('../../cluster/dist/main.js', import.meta.url));

/** A running cluster. */
export interface StartedCluster {
  /** Address of the gateway, which serves the page. */
  readonly url: string;
  /** Starts another node with `--join`. Does not wait until it has joined. */
  join(id: string): Promise<void>;
}

/**
 * Starts a cluster and waits until it has a leader. `cleanUp` ends its processes and removes its data.
 *
 * @param more - Additional arguments for `synod demo`.
 */
export async function startCluster(...more: readonly string[]): Promise<StartedCluster> {
  const data = await temporaryDirectory('dashboard');
  const flags = ['--port', String(await reservePorts(60)), '--data', data, '--record', `${data}/recordings`];
  const up = new Subprocess([
    process.execPath,
    program,
    'demo',
    '--bare',
    '--allow-faults',
    ...flags,
    ...more,
  ]);
  const url = `${(await up.printed(/dashboard\s+(http:\/\/[\w.:]+)/))[1]}/`;
  const join = async (id: string): Promise<void> => {
    const own = ['--id', id, '--data', `${data}/${id}`];
    const listen = ['--listen', await reserveAddress(), '--client-listen', await reserveAddress()];
    new Subprocess([process.execPath, program, 'node', '--join', url, ...own, ...listen], {
      echoesErrors: true,
    });
  };
  return { url, join };
}
