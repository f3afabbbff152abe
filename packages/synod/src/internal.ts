/**
 * The parts of `synod/server` and `synod/client` that know no sockets, for `npm run sim`. Not a public interface: it can
 * change in any release.
 *
 * @packageDocumentation
 */
export type { Exposable } from './node/exposable.js';
export { ClientState } from './web/client-state.js';
export { CommandQueue } from './web/command-queue.js';
export { type Caller, CommandService } from './web/command-service.js';
export { ViewStores } from './web/view-stores.js';
export type { DeclaredView } from './web/viewer.js';
export type { Views } from './web/views.js';
