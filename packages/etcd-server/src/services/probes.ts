/** The HTTP endpoints for monitoring: `/version`, `/health`, `/livez` and `/readyz`, with etcd's checks and texts. */

import { toEtcdError } from '../errors.js';
import type { HttpRequest } from '../http/http-request.js';
import { RestError } from '../http/rest-errors.js';
import { type HttpAnswer, type HttpRoute, json, route } from '../http/routes.js';
import { isAtLeast } from '../settings.js';
import type { Backend } from './backend.js';
import { clusterVersionOf } from './downgrade.js';

/** Returns why a check fails, or `undefined` if it passes. */
type Check = (backend: Backend) => Promise<string | undefined> | string | undefined;

const readTimeoutMs = 1000;

const checks = {
  data_corruption: ({ kv }) => (kv.isCorrupt ? 'alarm activated: CORRUPT' : undefined),
  serializable_read: ({ kv }) => failureOf(kv.checkState()),
  linearizable_read: ({ kv }) => failureOf(kv.barrier(readTimeoutMs)),
  non_learner: ({ members }) => (members.isLearner ? 'not supported for learner' : undefined),
} satisfies Record<string, Check>;

/**
 * Returns the routes.
 *
 * @param open - Returns the backend, or throws while the node is starting.
 */
export function probeRoutes(open: () => Backend): readonly HttpRoute[] {
  const live = (request: HttpRequest) => {
    // A dispute concerns all voters. Restarting them again and again would keep them from settling it.
    const isDisputed = open().kv.node.divergence?.code === 'STATE_DISPUTED' && request.rest === '';
    return probe(open(), isDisputed ? [] : ['serializable_read'], request);
  };
  const ready = (request: HttpRequest) => probe(open(), Object.keys(checks), request);
  return [
    route('GET', '/version', 'monitor', () => version(open())),
    route('GET', '/health', 'anyone', ({ query }) => health(open(), query)),
    route('GET', '/livez', 'anyone', live),
    route('GET', '/livez/*', 'monitor', live),
    route('GET', '/readyz', 'anyone', ready),
    route('GET', '/readyz/*', 'monitor', ready),
  ];
}

function version(backend: Backend): HttpAnswer {
  const etcdserver = backend.settings.reportedVersion;
  const etcdcluster = clusterVersionOf(backend);
  return json({ etcdserver, etcdcluster, ...(isAtLeast(etcdserver, 6) && { storage: etcdcluster }) });
}

async function health(backend: Backend, query: URLSearchParams): Promise<HttpAnswer> {
  const reason = (await healthProblemOf(backend, query)) ?? '';
  const detail = isAtLeast(backend.settings.reportedVersion, 5) && { reason };
  return json({ health: String(reason === ''), ...detail }, reason === '' ? 200 : 503);
}

/** Runs the checks in `names` that the query does not exclude. A path such as `/readyz/non_learner` selects one. */
async function probe(
  backend: Backend,
  names: readonly string[],
  { rest, query }: HttpRequest,
): Promise<HttpAnswer> {
  if (rest !== '' && !names.includes(rest))
    throw new RestError({ code: 'ROUTE_NOT_FOUND', message: `unknown check: use ${names.join(' or ')}` });
  const selected = rest === '' ? names.filter((name) => !query.getAll('exclude').includes(name)) : [rest];
  const lines = await Promise.all(
    Object.entries(checks).flatMap(([name, check]) =>
      selected.includes(name) ? lineOf(name, check(backend)) : [],
    ),
  );
  const headers = { 'content-type': 'text/plain; charset=utf-8' };
  if (lines.some((line) => line.startsWith('[-]'))) return { status: 503, headers, body: lines.join('') };
  return { status: 200, headers, body: `${query.has('verbose') ? lines.join('') : ''}ok\n` };
}

/** Returns why the member is unhealthy. The parameters of `/health` are `exclude=ALARM` and `serializable=true`. */
async function healthProblemOf(backend: Backend, query: URLSearchParams): Promise<string | undefined> {
  const isSerializable = query.get('serializable') === 'true';
  const failure = await (isSerializable ? checks.serializable_read : checks.linearizable_read)(backend);
  const alarm = backend.machine.alarms.find(({ type }) => !query.getAll('exclude').includes(type));
  if (alarm !== undefined) return `ALARM ${alarm.type}`;
  if (failure === undefined) return undefined;
  return isSerializable || backend.kv.node.leader !== undefined ? `RANGE ERROR:${failure}` : 'RAFT NO LEADER';
}

async function lineOf(name: string, outcome: ReturnType<Check>): Promise<string> {
  const failure = await outcome;
  return failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`;
}

function failureOf(read: Promise<unknown>): Promise<string | undefined> {
  return read.then(
    () => undefined,
    (error: unknown) => toEtcdError(error).message,
  );
}
