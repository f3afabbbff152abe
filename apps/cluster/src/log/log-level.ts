/** The level of a node's log, and the routes that read and change it while the node runs. */
import { InvalidArgumentError } from '@synod/core';
import { type HttpRoute, json } from '../http/http-server.js';
import { fieldOf, parseJson } from '../rest/rest-errors.js';

/** The levels, from most to least output. */
export const logLevels = ['debug', 'info', 'warn', 'error'] as const;

/** Importance of a line. */
export type LogLevel = (typeof logLevels)[number];

/** The lowest level that is printed. Shared by the log and the routes. */
export interface LogThreshold {
  level: LogLevel;
}

/** Returns whether lines of a level are printed. */
export function isEnabled(level: LogLevel, threshold: LogThreshold): boolean {
  return logLevels.indexOf(level) >= logLevels.indexOf(threshold.level);
}

/** Returns the routes `GET` and `PUT /v1/log-level`. */
export function logLevelRoutes(threshold: LogThreshold): readonly HttpRoute[] {
  const path = '/v1/log-level';
  const current = () => json({ level: threshold.level }, 200, { 'cache-control': 'no-store' });
  return [
    { method: 'GET', path, handler: current },
    {
      method: 'PUT',
      path,
      handler: async (request) => {
        const requested = fieldOf(parseJson((await request.body()).toString('utf8')), 'level');
        const level = logLevels.find((each) => each === requested);
        if (level === undefined)
          throw new InvalidArgumentError(`the body must be {"level": …} with one of ${logLevels.join(', ')}`);
        threshold.level = level;
        return current();
      },
    },
  ];
}
