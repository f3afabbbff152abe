/** Reads and changes the log level while the node runs. */
import { parseChoice } from '@synod/core/toolkit';
import { get, type HttpHandler, type HttpRoute, json } from '@synod/etcd-server/http';
import { type LogThreshold, logLevels } from '@synod/telemetry/internal';

/** Returns the routes `GET` and `PUT /v1/log-level`. */
export function logLevelRoutes(threshold: LogThreshold): readonly HttpRoute[] {
  const current = get('/v1/log-level', () => json({ level: threshold.level }));
  const change: HttpHandler = async (request, outgoing) => {
    threshold.level = parseChoice((await request.json('{"level": "debug"}')).level, 'level', logLevels);
    return await current.handler(request, outgoing);
  };
  return [current, { method: 'PUT', path: current.path, handler: change }];
}
