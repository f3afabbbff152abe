/** A durable store inside the application's own processes. */

import type { CallOptions } from '@synod/node';
import { limitTask, loadCode } from '@synod/node/internal/tasks';
import type { EmbeddedStore, EmbedOptions } from './embed-types.js';

/**
 * Opens one node of a durable store in this process. The package `synod` exports the same function, and documents it
 * with its errors and an example.
 */
export async function embed(options: EmbedOptions, limits?: CallOptions): Promise<EmbeddedStore> {
  return await limitTask({ what: 'embed', options }, limits, async (signal) => {
    // Imported on demand, so that users of the in-memory `startEtcd` do not load the telemetry code.
    const { openEmbeddedStore } = await loadCode(
      'the embedded store',
      () => import('./embedded/embedded-store.js'),
    );
    return await openEmbeddedStore(options, signal);
  });
}
