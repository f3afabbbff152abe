/** The protocols of etcd's client port: gRPC with health and reflection, and the JSON gateway. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { BufferBudget } from './buffer-budget.js';
import { healthService } from './health.js';
import { type Http2Options, Http2Server } from './http2-server.js';
import { JsonGateway } from './json-gateway.js';
import type { EtcdServices, StandardServices } from './messages.js';
import { reflectionService } from './reflection.js';
import { type MethodName, methods } from './schema.js';
import { type CallHost, type Route, serverStopped } from './server-call.js';
import { divertHttp2 } from './shared-port.js';

/** Options of {@link ClientProtocols}. */
export interface ClientProtocolsOptions extends Http2Options {
  /** The handlers. */
  readonly services: EtcdServices;
  /** Returns the status for gRPC health checks. */
  readonly isServing: () => boolean;
  /** Maximum size of a request message in the protobuf encoding. Default 2 MiB. */
  readonly messageBytesMax?: number | undefined;
  /** Memory for requests that are being received or handled, in bytes. Default 128 MiB. */
  readonly requestsBytesMax?: number | undefined;
  /**
   * Memory for responses that clients have not read, in bytes. A single call counts as at most half of this limit,
   * however large its response is. Default 512 MiB.
   */
  readonly responsesBytesMax?: number | undefined;
  /**
   * Called at the end of each gRPC or JSON call with its status code and error text. The code is 1 if the client has
   * canceled the call or disconnected.
   */
  readonly onCall?: ((method: MethodName, code: number, message?: string) => void) | undefined;
}

const mebibyte = 1024 * 1024;

/** Serves etcd's API on HTTP or HTTPS servers that also have other routes. */
export class ClientProtocols {
  /** Total sizes of the requests and responses so far, without headers. */
  readonly traffic = { receivedBytes: 0, sentBytes: 0 };
  readonly #host: CallHost;
  readonly #http2: Http2Server;
  readonly #gateway: JsonGateway;
  readonly #undecided = new Set<Socket>();

  /** @param options - Handlers and limits. */
  constructor(options: ClientProtocolsOptions) {
    this.#host = {
      messageBytesMax: options.messageBytesMax ?? 2 * mebibyte,
      requests: new BufferBudget(options.requestsBytesMax ?? 128 * mebibyte),
      responses: new BufferBudget(options.responsesBytesMax ?? 512 * mebibyte),
      streams: new Set(),
      onCall: options.onCall,
      traffic: this.traffic,
      isDraining: false,
    };
    const routes = routesOf(options.services, {
      Health: healthService(() => options.isServing()),
      ServerReflection: reflectionService,
    });
    this.#http2 = new Http2Server(this.#host, routes, options);
    this.#gateway = new JsonGateway(this.#host, routes, options.streamsMax ?? Infinity);
  }

  /**
   * Makes a server accept gRPC over HTTP/2 as well. Other requests must use HTTP/1.1.
   *
   * @param server - An HTTP or HTTPS server that has no connections yet.
   */
  attach(server: Server): void {
    divertHttp2(server, this.#undecided, (socket) => this.#http2.accept(socket));
  }

  /**
   * Serves the JSON gateway. A server that listens to `checkContinue` must send `100 Continue` itself.
   *
   * @returns `false` if the path is not below `/v3/` or `/v3beta/`. The caller must then handle the request.
   */
  handleHttp(request: IncomingMessage, response: ServerResponse): boolean {
    return this.#gateway.handle(request, response);
  }

  /**
   * Tells clients to use another node: ends streaming calls with `unavailable`, and sends GOAWAY. Unary calls complete.
   */
  drain(): void {
    this.#host.isDraining = true;
    this.#http2.drain();
    for (const call of this.#host.streams) call.end(serverStopped);
  }

  /** Closes all connections except HTTP/1.1 connections, which belong to the attached servers. */
  close(): void {
    this.#http2.close();
    for (const socket of this.#undecided) socket.destroy();
    this.drain();
  }
}

function routesOf(etcd: EtcdServices, standard: StandardServices): Route[] {
  return methods.flatMap((method) => {
    const service: object = Reflect.get(standard, method.group) ?? Reflect.get(etcd, method.group);
    const route: Route = { ...method, handler: Reflect.get(service, method.method).bind(service) };
    if (service !== standard.ServerReflection) return route;
    return [route, { ...route, service: 'grpc.reflection.v1alpha.ServerReflection' }];
  });
}
