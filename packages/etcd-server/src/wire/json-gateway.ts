/** The routes of etcd's JSON gateway, and the limit of its concurrent calls. */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { JsonCall } from './json-call.js';
import type { EtcdServices } from './messages.js';
import type { CallHost, Route } from './server-call.js';

/** The path of each method below `/v3/`. */
const paths: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  KV: {
    Range: 'kv/range',
    Put: 'kv/put',
    DeleteRange: 'kv/deleterange',
    Txn: 'kv/txn',
    Compact: 'kv/compaction',
  },
  Watch: { Watch: 'watch' },
  Lease: {
    LeaseGrant: 'lease/grant',
    LeaseRevoke: 'lease/revoke',
    LeaseKeepAlive: 'lease/keepalive',
    LeaseTimeToLive: 'lease/timetolive',
    LeaseLeases: 'lease/leases',
  },
  Cluster: {
    MemberAdd: 'cluster/member/add',
    MemberRemove: 'cluster/member/remove',
    MemberUpdate: 'cluster/member/update',
    MemberList: 'cluster/member/list',
    MemberPromote: 'cluster/member/promote',
  },
  Maintenance: {
    Alarm: 'maintenance/alarm',
    Status: 'maintenance/status',
    Defragment: 'maintenance/defragment',
    Hash: 'maintenance/hash',
    HashKV: 'maintenance/hashkv',
    Snapshot: 'maintenance/snapshot',
    MoveLeader: 'maintenance/transfer-leadership',
  },
  Auth: {
    AuthEnable: 'auth/enable',
    AuthDisable: 'auth/disable',
    AuthStatus: 'auth/status',
    Authenticate: 'auth/authenticate',
    UserAdd: 'auth/user/add',
    UserGet: 'auth/user/get',
    UserList: 'auth/user/list',
    UserDelete: 'auth/user/delete',
    UserChangePassword: 'auth/user/changepw',
    UserGrantRole: 'auth/user/grant',
    UserRevokeRole: 'auth/user/revoke',
    RoleAdd: 'auth/role/add',
    RoleGet: 'auth/role/get',
    RoleList: 'auth/role/list',
    RoleDelete: 'auth/role/delete',
    RoleGrantPermission: 'auth/role/grant',
    RoleRevokePermission: 'auth/role/revoke',
  },
  Lock: { Lock: 'lock/lock', Unlock: 'lock/unlock' },
  Election: {
    Campaign: 'election/campaign',
    Proclaim: 'election/proclaim',
    Leader: 'election/leader',
    Observe: 'election/observe',
    Resign: 'election/resign',
  },
} satisfies { [Service in keyof EtcdServices]: Record<keyof EtcdServices[Service], string> };

/** These paths also exist below `kv/`. */
const aliased = ['lease/revoke', 'lease/timetolive', 'lease/leases'];
const prefixes = ['/v3/', '/v3beta/'];
const pipelinedMax = 256;

/** Serves the JSON gateway. */
export class JsonGateway {
  readonly #host: CallHost;
  readonly #routes = new Map<string, Route>();
  readonly #callsMax: number;
  /** Calls beyond the limit, oldest first. */
  readonly #waiting = new Map<JsonCall, IncomingMessage>();
  readonly #pipelined = new WeakMap<Socket, Set<IncomingMessage>>();
  #running = 0;

  /**
   * @param callsMax - Maximum number of concurrent calls. Further calls wait. As in etcd, all calls count as the
   *   streams of one connection.
   */
  constructor(host: CallHost, routes: readonly Route[], callsMax: number) {
    this.#host = host;
    this.#callsMax = callsMax;
    for (const route of routes) {
      const path = paths[route.group]?.[route.method];
      if (path === undefined) continue;
      for (const prefix of prefixes) {
        this.#routes.set(prefix + path, route);
        if (aliased.includes(path)) this.#routes.set(`${prefix}kv/${path}`, route);
      }
    }
  }

  /** Answers a request and returns true if its path belongs to the gateway. */
  handle(request: IncomingMessage, response: ServerResponse): boolean {
    const url = request.url ?? '';
    if (!prefixes.some((prefix) => url.startsWith(prefix))) return false;
    const route = this.#routes.get(url) ?? this.#routes.get(url.replace(/\?.*/, ''));
    if (route === undefined) sendStatus(response, 404);
    else if (request.method !== 'POST') sendStatus(response, 405);
    else if (response.socket === null) this.#awaitTurn(route, request, response);
    else this.#accept(route, request, response);
    return true;
  }

  /**
   * Delays a pipelined request until Node.js assigns the socket to its response. Before that, Node.js would not report
   * a disconnect.
   */
  #awaitTurn(route: Route, request: IncomingMessage, response: ServerResponse): void {
    const queue = this.#pipelined.get(request.socket) ?? new Set();
    this.#pipelined.set(request.socket, queue.add(request));
    if (queue.size > pipelinedMax) request.socket.destroy();
    response.once('socket', () => {
      queue.delete(request);
      this.#accept(route, request, response);
    });
  }

  #accept(route: Route, request: IncomingMessage, response: ServerResponse): void {
    const call = new JsonCall(this.#host, route, request, response);
    response.on('close', () => this.#closed(call));
    if (this.#running < this.#callsMax) this.#start(call, request);
    else this.#waiting.set(call, request);
  }

  #start(call: JsonCall, request: IncomingMessage): void {
    this.#running += 1;
    call.start(request);
  }

  #closed(call: JsonCall): void {
    call.closed();
    if (this.#waiting.delete(call)) return;
    this.#running -= 1;
    const [next] = this.#waiting;
    if (next === undefined) return;
    this.#waiting.delete(next[0]);
    this.#start(...next);
  }
}

function sendStatus(response: ServerResponse, code: number): void {
  response.writeHead(code, { 'content-type': 'text/plain; charset=utf-8' }).end(`${STATUS_CODES[code]}\n`);
}
