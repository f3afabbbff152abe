/**
 * The client of a machine that `synod/server` exposes, for browsers and Node.js. See {@link createClient}.
 *
 * @packageDocumentation
 */
export { CallRefusedError, isSynodError, SynodError } from '@synod/core';
export type { CommandOptions } from './web/command-queue.js';
export {
  type Client,
  type ClientOptions,
  createClient,
  type InputOf,
  type OutputOf,
} from './web/create-client.js';
export type { Api } from './web/protocol.js';
export type { View, ViewSnapshot } from './web/view-stores.js';
