/**
 * The connection of a simulated page to the servers of `expose`, instead of a WebSocket. It loses answers, delays
 * attempts beyond the end of their connection, and reconnects to the next server, sometimes as another user.
 */
import { isSynodError, SynodError } from '@synod/core';
import { onAbort } from '@synod/core/toolkit';
import type { Process } from '@synod/simulator/internal/applications';
import { pick } from '@synod/testing/simulation';
import type { Caller, ClientState, CommandService } from 'synod/internal';
import type { Tasks } from './tasks.js';

/** The server of each host. Its process may have ended. */
export type Servers = Map<Process['host'], { readonly process: Process; readonly service: CommandService }>;

/** What a server does for a call. */
type Serve<Answer> = (service: CommandService, caller: Caller) => Promise<Answer>;

/** There are few users, so that their pages evict each other's sessions. */
export const users = ['ada', 'bob'];

/** A page leaves a server that has not answered for this long. */
const silentMs = 1000;
/** The shares of attempts that arrive late, of answers that are lost, and of reconnections as another user. */
const rates = { late: 0.15, lost: 0.15, login: 0.05 };

/** The connection of one page. */
export class PageLink {
  readonly #tasks: Tasks;
  readonly #servers: Servers;
  readonly #state: ClientState;
  /** The user that the servers take the page for. */
  #user: string;
  #position: number;

  constructor(tasks: Tasks, servers: Servers, state: ClientState, user: string) {
    this.#tasks = tasks;
    this.#servers = servers;
    this.#state = state;
    this.#user = user;
    this.#position = tasks.random.integer(0, tasks.stage.deployment.nodes.length);
    state.up(user);
  }

  /** Makes a call that reaches its server at most once, and fails like a call of the transport. */
  async call<Answer>(serve: Serve<Answer>, signal: AbortSignal): Promise<Answer> {
    const { random, process } = this.#tasks;
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    const giveUp = (code: string) =>
      reject(new SynodError({ code, message: 'no answer', effect: 'unknown', retryable: true }));
    const isLate = random.chance(rates.late);
    const isLost = random.chance(rates.lost);
    const waitMs = isLate || isLost ? pick(random, [1, 20, 300]) : silentMs;
    const timer = setTimeout(giveUp, waitMs, 'PEER_LOST');
    const ignoreSignal = onAbort(signal, () => giveUp('ABORTED'));
    this.#send(this.#user, isLate ? pick(random, [30, 300, 3000]) : 1, async (service, caller) => {
      const settle = await serve(service, caller).then(
        (answer) => () => resolve(answer),
        (error: unknown) => () => reject(error),
      );
      if (!isLost) process.host.later(1000, () => process.isAlive && settle());
    });
    try {
      return await promise;
    } catch (error) {
      // After a server's error the front would choose another server too.
      if (isSynodError(error) && error.code !== 'ABORTED') this.#reconnect();
      throw error;
    } finally {
      clearTimeout(timer);
      ignoreSignal();
    }
  }

  /** Makes a call as another user, and ignores its answer. */
  forge(user: string, serve: Serve<unknown>): void {
    this.#send(user, 0, (service, caller) => serve(service, caller).catch(() => undefined));
  }

  #send(from: string, delayMs: number, serve: Serve<unknown>): void {
    const { world, nodes } = this.#tasks.stage.deployment;
    const host = nodes[this.#position % nodes.length];
    const server = host && this.#servers.get(host);
    const arrive = () => {
      if (server?.process.isAlive) void serve(server.service, { from, signal: new AbortController().signal });
    };
    world.after(1000 * delayMs, () => host?.later(0, arrive));
  }

  #reconnect(): void {
    const { random } = this.#tasks;
    if (this.#state.outage !== undefined) return;
    this.#state.outage = 'the connection has ended';
    setTimeout(
      () => {
        this.#position++;
        if (random.chance(rates.login)) this.#user = pick(random, users);
        this.#state.up(this.#user);
      },
      random.integer(1, 50),
    );
  }
}
