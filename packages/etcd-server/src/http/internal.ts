/** The HTTP server and its routes, for the program `synod`. Not a public interface: it can change in any release. */
export {
  type ClientPortSecurity,
  checkHost,
  type PortTls,
  type TlsPolicy,
} from './client-access.js';
export { checkDownloadVersion, type DownloadLimits } from './downloads.js';
export { EventStreamDecoder, eventStreamLimits, streamEvents } from './event-stream.js';
export * from './http-limits.js';
export { type HttpRequest, parseIntegerText, readTimeoutMs } from './http-request.js';
export { HttpServer } from './http-server.js';
export { type ListenAddress, ListenError, reachableHost, urlOf } from './listeners.js';
export * from './operator-routes.js';
export * from './rest-errors.js';
export { type HttpAnswer, type HttpHandler, type HttpReply, type HttpRoute, json, route } from './routes.js';
