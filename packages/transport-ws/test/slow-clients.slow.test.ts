/** Clients on slow links, with the socket of Node.js and with the standard `WebSocket` of pages. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { platform } from '#client-platform';
import { createWebSocketClient } from '../src/client.js';
import { platform as pagePlatform } from '../src/clients/client/browser-platform.js';
import { serve, startClient, startProxy, startServer } from './test-server.js';

/** Makes the clients of this test behave like pages. */
function actAsPage(): void {
  const original = { ...platform };
  Object.assign(platform, pagePlatform);
  onTestFinished(() => void Object.assign(platform, original));
}

it.each(['a process', 'a page'])('%s is not cut during a download that takes five periods', async (kind) => {
  if (kind === 'a page') actAsPage();
  const photo = Buffer.alloc(3e6, 'a pattern that shows misplaced pieces');
  const hub = await startServer({ heartbeatMs: 500 });
  const proxy = await startProxy(hub.url);
  const tab = await startClient(proxy.url);
  for (const flow of proxy.flows('fromServer')) flow.bytesPerMs = 1200;
  const call = serve(hub, {
    async *photos() {
      yield* [photo, Buffer.from('the end')];
    },
  })(tab);
  const [first, second] = await Array.fromAsync(call.stream('photos'));
  expect([first?.equals(photo), String(second), hub.downs()]).toEqual([true, 'the end', []]);
});

describe('a page', () => {
  it('goes on sending after a large upload, although its timers do not run', async () => {
    actAsPage();
    const hub = await startServer({ heartbeatMs: 600_000 });
    const { counts } = await startClient(hub.url);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    await Promise.all(Array.from({ length: 8 }, () => hub.call('ada', 'bytes', 3e6)));
    expect([await hub.call('ada', 'echo', 1), counts.made]).toEqual([1, 8]);
  });

  it('refuses headers, which it cannot send', () => {
    actAsPage();
    expect(() => createWebSocketClient({ url: 'wss://example.com', headers: {} })).toThrow(
      'cannot send headers',
    );
  });
});
