/**
 * A reverse proxy over the servers of a `balancedFetch`, for a `Request` or for Node's request and response. It has the
 * retries, time limits, queue and sticky sessions of that `balancedFetch`, and passes bodies and WebSockets on unchanged.
 *
 * @module proxy
 */
export type { ProxyOptions } from './forwarded-request.js';
export { withoutHopByHop } from './hop-by-hop.js';
export { proxyNode } from './proxy-node.js';
export { proxy } from './proxy-request.js';
export type { ProxyReport } from './report.js';
export { allowWebSockets } from './web-sockets.js';
