/**
 * Makes a machine the backend of a web page. See {@link expose}.
 *
 * @packageDocumentation
 */
export { CallRefusedError } from '@synod/core';
export { type Exposed, type ExposeOptions, expose, type ResultOfCommand } from './web/expose.js';
export type { CommandDefinition } from './web/exposed-commands.js';
export type { ViewDefinition } from './web/exposed-views.js';
export type { Api } from './web/protocol.js';
