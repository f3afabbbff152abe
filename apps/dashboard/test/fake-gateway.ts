// A fake gateway without a cluster. Serves the built page with a stricter content security policy than the real gateway,
// and implements the REST API with a model that tests can change. Its JSON documents are those of apps/cluster.
import * as fs from 'node:fs';
import * as http from 'node:http';
import type { AddressInfo } from 'node:net';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';

const dist = fileURLToPath(new URL('../dist', import.meta.url));

const policy =
  "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'";

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** State of a fake node. */
export interface FakeNode {
  readonly id: string;
  isUp: boolean;
  role: string;
  term: number;
  leader: string | undefined;
  commitIndex: number;
  lastIndex: number;
  snapshotIndex: number;
  explanation: string;
  startedAtMs: number;
}

/** Fake gateway with its nodes and keys. */
export class FakeGateway {
  readonly nodes: FakeNode[] = ['n1', 'n2', 'n3'].map((id) => fakeNode(id));
  readonly values = new Map<string, string>();
  readonly entries: unknown[] = [];
  /** Faults that the page requested, such as `kill n2`. */
  readonly faults: string[] = [];
  faultsEnabled = true;
  strategy = 'round-robin';
  offersEvents = true;
  /** If set, every request for a key fails with this error. */
  keyProblem: { readonly status: number; readonly error: unknown } | undefined;
  /** If set, the response body of GET /v1/cluster. */
  clusterText: string | undefined;
  /** Fields of GET /v1/explain that differ from those of a healthy cluster. */
  diagnosis: { readonly findings?: readonly object[]; readonly [field: string]: unknown } = {};
  /** Whether the nodes are embedded in an application, and so serve no keys. */
  isEmbedded = false;
  /** Whether the nodes are opening their storage, and so describe neither engine nor store. */
  isStarting = false;
  /** The workers of the demo, if there are any. */
  workers: object | undefined;
  revision = 1;
  /** Number of requests for a node's copy of a key. */
  copyReads = 0;

  readonly #server = http.createServer((request, response) => void this.#handle(request, response));
  readonly #startedAtMs = Date.now();
  readonly #streams = new Set<http.ServerResponse>();
  #eventId = 0;

  /** Starts to listen on a free loopback port. Resolves to the URL of the page. */
  async start(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`;
  }

  /** Closes all connections and stops listening. Can be called more than once. */
  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  /** Sends an event to every page. */
  sendEvent(node: string, event: Readonly<Record<string, unknown>>, timeMs = Date.now()): void {
    this.#eventId += 1;
    const data = JSON.stringify({ id: this.#eventId, node, timeMs, event });
    for (const stream of this.#streams) stream.write(`id: ${this.#eventId}\ndata: ${data}\n\n`);
  }

  /** Makes a node the leader of a term, and all other running nodes its followers. */
  elect(id: string, term: number): void {
    for (const node of this.nodes.filter((other) => other.isUp)) {
      const role = node.id === id ? 'leader' : 'follower';
      Object.assign(node, { role, term, leader: id, explanation: explanationOf(role, id) });
    }
  }

  /** Adds nodes to the cluster. */
  addNodes(...ids: readonly string[]): void {
    for (const id of ids) this.nodes.push(fakeNode(id));
  }

  async #handle(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://gateway');
    const body = await bodyOf(request);
    if (pathname === '/v1/cluster') return this.#sendCluster(response);
    if (pathname === '/v1/log')
      return sendJson(response, 200, { node: this.nodes[0]?.id, entries: this.entries });
    if (pathname === '/v1/explain') return sendJson(response, 200, diagnosisWith(this.diagnosis));
    if (pathname === '/v1/cluster/samples')
      return sendJson(response, 200, {
        samples: samplesAfter(Number(searchParams.get('since')) || this.#startedAtMs - 200_000),
      });
    if (pathname === '/v1/faults') {
      this.faults.push(body);
      return sendJson(response, 409, { error: { code: 'PROCESS_STATE', message: 'not now' } });
    }
    if (pathname === '/v1/cluster/events') return this.#openStream(response);
    if (pathname === '/v1/history') return this.#sendHistory(searchParams.get('key') ?? '', response);
    if (pathname === '/v1/kv') return this.#sendKeys(JSON.parse(body).afterBase64, response);
    if (pathname.startsWith('/v1/kv/'))
      return this.#handleKeyRequest(request.method ?? 'GET', pathname, body, response);
    if (pathname === '/v1/balancer') {
      this.strategy = JSON.parse(body).strategy;
      return sendJson(response, 200, { strategy: this.strategy });
    }
    if (pathname.startsWith('/v1/faults/')) return this.#handleFault(pathname, response);
    return sendFile(response, pathname);
  }

  #sendCluster(response: http.ServerResponse): void {
    if (this.clusterText !== undefined) {
      response.writeHead(200, { 'content-type': 'application/json' }).end(this.clusterText);
      return;
    }
    const nodes = this.nodes.map((node, at) => nodeDocument(node, at, this));
    const { id: leader, term = 4 } = this.nodes.find(({ isUp, role }) => isUp && role === 'leader') ?? {};
    const strategies = ['round-robin', 'peak-ewma'];
    const gateway = { strategy: this.strategy, strategies, faultsEnabled: this.faultsEnabled };
    sendJson(response, 200, { cluster: 'demo', leader, term, nodes, gateway, workers: this.workers });
  }

  #openStream(response: http.ServerResponse): void {
    if (!this.offersEvents)
      return sendJson(response, 503, { error: { code: 'TOO_MANY_STREAMS', message: 'too many' } });
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
    response.write(': hello\n\n');
    this.#streams.add(response);
    response.on('close', () => this.#streams.delete(response));
  }

  #sendHistory(key: string, response: http.ServerResponse): void {
    this.copyReads += 1;
    const { keyProblem, revision } = this;
    if (keyProblem !== undefined) return sendJson(response, keyProblem.status, { error: keyProblem.error });
    const value = this.values.get(key);
    const valueBase64 = Buffer.from(value ?? '').toString('base64');
    const changes = value === undefined ? [] : [{ type: 'put', value, valueBase64, modRevision: revision }];
    sendJson(response, 200, { changes, revision });
  }

  #sendKeys(afterBase64: string, response: http.ServerResponse): void {
    const later = [...this.values.keys()].filter((key) => key > atob(afterBase64)).sort();
    const keys = later
      .slice(0, 100)
      .map((key) => ({ key, keyBase64: btoa(key), value: this.values.get(key) }));
    sendJson(response, 200, { keys, count: later.length, more: keys.length < later.length });
  }

  #handleKeyRequest(method: string, pathname: string, body: string, response: http.ServerResponse): void {
    if (this.keyProblem !== undefined)
      return sendJson(response, this.keyProblem.status, { error: this.keyProblem.error });
    const key = decodeURIComponent(pathname.slice('/v1/kv/'.length));
    const value = this.values.get(key);
    if (method === 'PUT') {
      this.revision += 1;
      this.values.set(key, body);
      return sendJson(response, 200, { revision: this.revision });
    }
    if (method === 'DELETE') {
      this.values.delete(key);
      return sendJson(response, 200, { revision: this.revision, deleted: value === undefined ? 0 : 1 });
    }
    if (value === undefined) {
      const error = {
        code: 'KEY_NOT_FOUND',
        message: `key ${key} does not exist`,
        effect: 'none',
        retryable: false,
      };
      return sendJson(response, 404, { error });
    }
    return sendJson(response, 200, {
      key,
      value,
      modRevision: this.revision,
      version: 1,
      revision: this.revision,
    });
  }

  #handleFault(pathname: string, response: http.ServerResponse): void {
    const [id, fault] = pathname.slice('/v1/faults/'.length).split('/');
    this.faults.push(`${fault} ${id}`);
    const node = this.nodes.find((other) => other.id === id);
    if (node === undefined)
      return sendJson(response, 404, { error: { code: 'NODE_NOT_FOUND', message: 'no such node' } });
    node.isUp = fault === 'restart';
    if (node.isUp) node.startedAtMs = Date.now();
    return sendJson(response, 200, { node: id, action: fault });
  }
}

function fakeNode(id: string): FakeNode {
  const startedAtMs = Date.now() - 130_000;
  const indexes = { commitIndex: 128, lastIndex: 128, snapshotIndex: 100 };
  const role = id === 'n2' ? 'leader' : 'follower';
  return {
    id,
    isUp: true,
    role,
    term: 4,
    leader: 'n2',
    ...indexes,
    explanation: explanationOf(role, 'n2'),
    startedAtMs,
  };
}

function explanationOf(role: string, leader: string): string {
  return role === 'leader' ? 'is leader of 3 voters; every entry is committed' : `follows ${leader}`;
}

function nodeDocument(
  node: FakeNode,
  at: number,
  { nodes: all, isEmbedded, isStarting }: FakeGateway,
): unknown {
  const others = all.filter((other) => other !== node);
  const peers = others.map(({ id, lastIndex, isUp }) => {
    return {
      id,
      matchIndex: lastIndex,
      nextIndex: lastIndex + 1,
      state: isUp ? 'replicate' : 'probe',
      inFlight: 0,
    };
  });
  const engine = {
    kind: 'raft',
    id: node.id,
    role: node.role,
    term: node.term,
    leader: node.leader,
    commitIndex: node.commitIndex,
    appliedIndex: node.commitIndex,
    firstIndex: node.snapshotIndex + 1,
    lastIndex: node.lastIndex,
    snapshot: { index: node.snapshotIndex, term: 3 },
    peers: node.role === 'leader' ? peers : [],
    explanation: node.explanation,
  };
  const running = { state: 'running', pid: 4711 + at, startedAtMs: node.startedAtMs };
  const stopped = {
    state: 'stopped',
    startedAtMs: node.startedAtMs,
    exit: { signal: 'SIGKILL', message: 'killed by SIGKILL' },
  };
  return {
    id: node.id,
    url: `http://127.0.0.1:${8711 + at}`,
    reachable: node.isUp,
    healthy: node.isUp,
    ...(node.isUp ? {} : { reason: 'connect ECONNREFUSED' }),
    picks: 12,
    inFlight: 0,
    process: node.isUp ? running : stopped,
    status: {
      id: node.id,
      cluster: 'demo',
      pid: 4711 + at,
      uptimeMs: 1000,
      ...(isStarting ? { state: 'starting' } : { state: 'running', engine, keyValue: {} }),
      program: isEmbedded ? 'library' : 'node',
    },
  };
}

function diagnosisWith({ findings = [], ...fields }: FakeGateway['diagnosis']): unknown {
  return {
    verdict: 'healthy',
    history: [],
    summary: 'No fault was found.',
    findings: findings.map((finding) => ({
      nodes: [],
      evidence: [],
      headline: '',
      cause: '',
      effect: '',
      next: '',
      ...finding,
    })),
    ...fields,
  };
}

function samplesAfter(sinceMs: number): readonly unknown[] {
  return Array.from({ length: Math.floor((Date.now() - sinceMs) / 1000) }, (_, at) => ({
    timeMs: sinceMs + 1000 * (at + 1),
    commitsPerSecond: 42,
    writeMs: 2.5,
    nodes: [
      { id: 'n1', reads: 3, syncMs: 1.25, lagEntries: 7, refusalsPerSecond: 30 },
      { id: 'n2', reads: 1 },
    ],
  }));
}

function sendJson(response: http.ServerResponse, status: number, document: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json', 'synod-node': 'n2' });
  response.end(JSON.stringify(document));
}

function sendFile(response: http.ServerResponse, pathname: string): void {
  const file = path.join(dist, path.normalize(pathname === '/' ? '/index.html' : pathname));
  if (!file.startsWith(dist) || !fs.existsSync(file)) {
    response.writeHead(404).end();
    return;
  }
  const type = contentTypes[path.extname(file)] ?? 'application/octet-stream';
  response.writeHead(200, { 'content-type': type, 'content-security-policy': policy });
  response.end(fs.readFileSync(file));
}

async function bodyOf(request: http.IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk);
  return Buffer.concat(chunks).toString('utf8');
}
