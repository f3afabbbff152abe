/**
 * The HTTP interface of a node. {@link createRequestHandler} serves the routes for operators on an application's own
 * server. The other values are shared with the program `synod`, and can change in any release. Loads nothing of the store.
 *
 * @module http
 */
export type * from './application-node.js';
export {
  type ClientPortSecurity,
  checkHost,
  type PortTls,
  type TlsPolicy,
} from './client-access.js';
export type { DownloadLimits } from './downloads.js';
export { EventStreamDecoder, eventStreamLimits, streamEvents } from './event-stream.js';
export * from './http-limits.js';
export { type HttpRequest, readTimeoutMs } from './http-request.js';
export { HttpServer } from './http-server.js';
export { type ListenAddress, ListenError, reachableHost, urlOf } from './listeners.js';
export * from './operator-routes.js';
export { createRequestHandler, type HandlerOptions, type RequestHandler } from './request-handler.js';
export * from './rest-errors.js';
export { type HttpAnswer, type HttpHandler, type HttpReply, type HttpRoute, json, route } from './routes.js';
