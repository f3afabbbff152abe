/** The route `GET /v1/explain` of nodes and gateways. */
import { type HttpRoute, json } from '../http/http-server.js';
import type { Observation } from './cluster-view.js';

/**
 * Returns the route. Concurrent requests share one call of `observe`, and the rules are loaded at the first request.
 */
export function explainRoute(observe: () => Observation | Promise<Observation>): HttpRoute {
  let pending: Promise<Observation> | undefined;
  return {
    method: 'GET',
    path: '/v1/explain',
    handler: async () => {
      const { diagnose } = await import('./diagnose.js');
      pending ??= Promise.resolve(observe()).finally(() => {
        pending = undefined;
      });
      return json(diagnose(await pending), 200, { 'cache-control': 'no-store' });
    },
  };
}
