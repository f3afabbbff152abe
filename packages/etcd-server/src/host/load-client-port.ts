/** Loads the code of the client port on demand, because most embedded nodes have none. */
import { loadCode } from '@synod/node/internal/tasks';
import type { ClientPort } from './client-port.js';

let portClass: typeof ClientPort | undefined;

/** Returns the `ClientPort` class. It is cached, because calls during a simulation must not wait for real I/O. */
export async function loadClientPort(): Promise<typeof ClientPort> {
  portClass ??= (await loadCode('the client port', () => import('./client-port.js'))).ClientPort;
  return portClass;
}
