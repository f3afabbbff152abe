/** The HTTP endpoints for monitoring: `/version`, `/health`, `/livez` and `/readyz`, with etcd's checks and texts. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { toEtcdError } from '../errors.js';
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

/** Answers a request, and returns `true`, if its path is that of a probe. */
export function handleProbe(backend: Backend, request: IncomingMessage, response: ServerResponse): boolean {
  const [, path = '', search] = /^([^?]*)(.*)/s.exec(request.url ?? '') ?? [];
  const query = new URLSearchParams(search);
  const [, probe, only] = /^\/(livez|readyz)(?:\/(.+))?$/.exec(path) ?? [];
  const selected = Object.entries(checks).filter(
    ([name]) => (probe === 'readyz' || name === 'serializable_read') && (only ?? name) === name,
  );
  if (probe === undefined ? path !== '/version' && path !== '/health' : selected.length === 0) return false;
  const send = (isHealthy: boolean, body: string | object): void => {
    const type = typeof body === 'string' ? 'text/plain; charset=utf-8' : 'application/json';
    response.writeHead(isHealthy ? 200 : 503, { 'content-type': type });
    response.end(typeof body === 'string' ? body : JSON.stringify(body));
  };
  const { reportedVersion: version } = backend.settings;
  if (request.method !== 'GET') response.writeHead(405, { allow: 'GET' }).end('Method Not Allowed\n');
  else if (path === '/version') {
    const cluster = clusterVersionOf(backend);
    send(true, {
      etcdserver: version,
      etcdcluster: cluster,
      ...(isAtLeast(version, 6) && { storage: cluster }),
    });
  } else if (path === '/health')
    void healthProblemOf(backend, query).then((reason = '') =>
      send(reason === '', { health: String(reason === ''), ...(isAtLeast(version, 5) && { reason }) }),
    );
  else {
    const excluded = only === undefined ? query.getAll('exclude') : [];
    const lines = selected
      .filter(([name]) => !excluded.includes(name))
      .map(([name, check]) => lineOf(name, check(backend)));
    void Promise.all(lines).then((all) => {
      if (all.some((line) => line.startsWith('[-]'))) send(false, all.join(''));
      else send(true, `${query.has('verbose') ? all.join('') : ''}ok\n`);
    });
  }
  return true;
}

/** Returns why the member is unhealthy. The parameters of `/health` are `exclude=ALARM` and `serializable=true`. */
export async function healthProblemOf(
  backend: Backend,
  query = new URLSearchParams(),
): Promise<string | undefined> {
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
