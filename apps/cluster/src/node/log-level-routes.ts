/** Reads and changes the log level while the node runs. */
import { parseChoice } from '@synod/core/toolkit';
import { type HttpRoute, json, route } from '@synod/etcd-server/internal/http';
import { type LogThreshold, logLevels } from '@synod/telemetry/internal';

/** Returns the routes `GET` and `PUT /v1/log-level`. */
export function logLevelRoutes(threshold: LogThreshold): readonly HttpRoute[] {
  const access = { root: 'diagnosis' } as const;
  return [
    route('GET', '/v1/log-level', access, () => json({ level: threshold.level })),
    route('PUT', '/v1/log-level', access, async (request) => {
      threshold.level = parseChoice((await request.json('{"level": "debug"}')).level, 'level', logLevels);
      return json({ level: threshold.level });
    }),
  ];
}
