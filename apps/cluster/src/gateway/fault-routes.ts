/**
 * Routes of the gateway that inject and heal faults, and that change how the demo balances its workers. The JSON documents
 * are described in rest-documents.ts.
 */

import type { NodeId } from '@synod/core';
import { isLoopback, shorten } from '@synod/core/toolkit';
import {
  checkHost,
  errorDocument,
  type HttpAnswer,
  type HttpRequest,
  type HttpRoute,
  json,
  RestError,
  restErrorOf,
  route,
} from '@synod/etcd-server/internal/http';
import type { EventFeed } from '@synod/telemetry/internal';
import { parseFault } from '../api/fault-kinds.js';
import type { FaultControl, GatewayOptions } from './gateway-options.js';

type FaultParts = Pick<GatewayOptions, 'faults' | 'host' | 'security' | 'processOf' | 'workers'> & {
  readonly events: EventFeed;
};

/**
 * Returns the routes below `/v1/faults`, and `/v1/workers`.
 *
 * @param checkNode - Throws for an id that is not a member.
 */
export function faultRoutes(parts: FaultParts, checkNode: (id: NodeId) => void): readonly HttpRoute[] {
  return [
    route('GET', '/v1/faults', 'operator', (request) => list(authorize(parts, request))),
    route(
      'POST',
      '/v1/faults',
      'operator',
      answering((request) => inject(parts, request)),
    ),
    route('DELETE', '/v1/faults', 'operator', (request) => heal(parts, request)),
    route(
      'DELETE',
      '/v1/faults/*',
      'operator',
      answering((request) => heal(parts, request, request.rest)),
    ),
    route(
      'POST',
      '/v1/faults/*',
      'operator',
      answering((request) => killOrRestart(parts, request, checkNode)),
    ),
    route(
      'POST',
      '/v1/workers',
      'operator',
      answering((request) => balanceWorkers(parts, request)),
    ),
  ];
}

/**
 * Returns the refusal of an impossible change as an ordinary answer. The server counts thrown errors as failed requests
 * of clients, and the diagnosis would report them.
 */
function answering(handler: (request: HttpRequest) => HttpAnswer | Promise<HttpAnswer>) {
  return async (request: HttpRequest): Promise<HttpAnswer> => {
    try {
      return await handler(request);
    } catch (error) {
      const refused = restErrorOf(error);
      if (refused.code !== 'INVALID_ARGUMENT' && refused.code !== 'UNSUPPORTED') throw error;
      return json(errorDocument(refused), refused.status);
    }
  };
}

/** Throws unless the request may inject faults. Its token, if one is required, was checked by the HTTP server. */
function authorize({ faults, host, security }: FaultParts, request: HttpRequest): FaultControl {
  if (faults === undefined) {
    const message =
      'fault injection is disabled: to enable it, start the cluster with `synod demo --allow-faults`';
    throw new RestError({ code: 'FAULTS_DISABLED', message });
  }
  checkHost(request, host);
  if (security?.tokens !== undefined || isLoopback(host)) return faults;
  const message = `fault injection needs a token, because other machines can reach ${host}: start the cluster with --token-file`;
  throw new RestError({ code: 'FAULTS_DISABLED', message });
}

function list(control: FaultControl): HttpAnswer {
  return json({ faults: control.active() });
}

async function inject(parts: FaultParts, request: HttpRequest): Promise<HttpAnswer> {
  const control = authorize(parts, request);
  const fault = parseFault(await request.json('{"type": "pause", "nodes": ["n1"]}'));
  control.apply([...control.active().filter(({ id }) => id !== fault.id), fault]);
  publish(parts, 'faultInjected', fault.description);
  return list(control);
}

/** Heals the fault `id`, or all faults if no id is given. */
function heal(parts: FaultParts, request: HttpRequest, id?: string): HttpAnswer {
  const control = authorize(parts, request);
  const active = control.active();
  const healed = active.filter((fault) => id === undefined || fault.id === id);
  if (id !== undefined && healed.length === 0) {
    const message = `no fault has the id ${shorten(id, 64)}: "synod fault list" shows the ids`;
    throw new RestError({ code: 'INVALID_ARGUMENT', message });
  }
  control.apply(active.filter((fault) => !healed.includes(fault)));
  for (const { description } of healed) publish(parts, 'faultHealed', description);
  return list(control);
}

async function killOrRestart(
  parts: FaultParts,
  request: HttpRequest,
  checkNode: (id: NodeId) => void,
): Promise<HttpAnswer> {
  const control = authorize(parts, request);
  const [node = '', action, ...more] = request.rest.split('/');
  // Skip the membership check for a local process, because it may be a demo worker, which is not a member.
  if (parts.processOf?.(node) === undefined) checkNode(node);
  if ((action !== 'kill' && action !== 'restart') || more.length > 0) {
    const message =
      'unknown action: use POST /v1/faults, /v1/faults/{node}/kill or /v1/faults/{node}/restart';
    throw new RestError({ code: 'ROUTE_NOT_FOUND', message });
  }
  const timeMs = Date.now();
  await control[action](node);
  publish(parts, action === 'kill' ? 'faultInjected' : 'faultHealed', `${node} killed`, timeMs);
  return json({ node, action, process: parts.processOf?.(node) });
}

async function balanceWorkers(parts: FaultParts, request: HttpRequest): Promise<HttpAnswer> {
  authorize(parts, request);
  if (parts.workers === undefined) {
    const message = 'this demo has no workers: start it with --workers 3';
    throw new RestError({ code: 'INVALID_ARGUMENT', message });
  }
  const change = await request.json('{"strategy": "least-request", "weights": {"w1": 3}}');
  return json({ balancing: parts.workers.balance(change) });
}

function publish({ events }: FaultParts, type: string, message: string, timeMs = Date.now()): void {
  events.publish({ node: 'gateway', timeMs, event: { type, message } });
}
