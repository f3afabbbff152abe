import { describe, expect, it } from 'vitest';
import { FetchObserver } from './fetch-observer.js';

const origin = 'http://10.0.0.1';
const ignore = () => {};

describe('a request', () => {
  /** Dispatches requests for one `fetch`. The test calls the latest handler in the place of undici. */
  function dispatched(requests: number) {
    const tracker = {
      learnAddresses: () => undefined,
      route: ignore,
      starting: ignore,
      statusReceived: ignore,
      ended: ignore,
    };
    const observer = new FetchObserver(tracker, origin);
    const handlers: object[] = [];
    const given = { dispatch: (_: object, handler: object) => handlers.push(handler) };
    const { dispatcher } = Object(observer.attachTo({ dispatcher: given } as never));
    for (let count = 0; count < requests; count++)
      dispatcher.dispatch({ origin }, { onRequestStart: ignore });
    return { observer, handler: Object(handlers.at(-1)) };
  }

  it.each(['onRequestStart', 'onResponseStart'])('counts as sent from the call of %s on', (callback) => {
    const { observer, handler } = dispatched(1);
    expect(observer.hasStarted).toBe(false);
    handler[callback]();
    expect(observer.hasStarted).toBe(true);
  });

  it('counts as sent after a redirect, even if the dispatcher has reported nothing', () => {
    expect(dispatched(2).observer.hasStarted).toBe(true);
  });
});
