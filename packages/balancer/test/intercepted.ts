/** Two servers behind the interceptor, and further interceptors for them. */
import type * as Undici from 'undici';
import { expect, onTestFinished } from 'vitest';
import { type BalanceOptions, balance } from '../src/fetch/undici.js';
import { startServers } from './servers.js';

type Interceptor = Undici.Dispatcher.DispatcherComposeInterceptor;

/** Starts two servers, until the end of the test. */
export async function twoServers() {
  const [a = expect.unreachable(), b = expect.unreachable()] = await startServers(2);
  onTestFinished(async () => void (await Promise.all([a.stop(), b.stop()])));
  return [a, b] as const;
}

/** Starts two servers, and composes the balancer with further interceptors. `prefix` is the path of the servers. */
export async function intercept(
  { Agent }: typeof Undici,
  interceptors: readonly Interceptor[],
  { prefix = '', ...options }: BalanceOptions & { readonly prefix?: string } = {},
) {
  const servers = await twoServers();
  const balanced = balance(
    servers.map(({ url }) => `${url}${prefix}`),
    options,
  );
  const agent = new Agent();
  onTestFinished(() => agent.destroy());
  return { servers, balanced, dispatcher: agent.compose(balanced, ...interceptors) };
}

/** Gives each attempt a new handler, as an interceptor that logs or measures does. */
export const passOn: Interceptor = (dispatch) => (options, handler) =>
  dispatch(options, new Proxy(handler, { get: (inner, name) => Reflect.get(inner, name)?.bind?.(inner) }));

/** Retries each request twice, whatever its method and its error. */
export function retryAnything({ interceptors }: typeof Undici): Interceptor {
  return interceptors.retry({
    retry: (error, { state }, done) => void setImmediate(done, state.counter > 2 ? error : null),
  });
}
