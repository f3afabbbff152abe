/**
 * The HTTP interface of a node. {@link createRequestHandler} serves the routes for operators on an application's own
 * server. Loads nothing of the store.
 *
 * @module http
 */
export type * from './application-node.js';
export { createRequestHandler, type HandlerOptions, type RequestHandler } from './request-handler.js';
