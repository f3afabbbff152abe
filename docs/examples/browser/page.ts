import { createWebSocketClient, typedCalls } from '@synod/transport-ws/client';
import type { methods } from './server.ts';

const client = createWebSocketClient({ url: '/calls' });
const call = typedCalls<typeof methods>(client);
const output = document.body.appendChild(document.createElement('output'));
document.querySelector('button')?.addEventListener('click', () => void call('add', 1).catch(alert));
await client.start();
for (; ; await new Promise((resolve) => setTimeout(resolve, 1000)))
  try {
    for await (const total of call.stream('total')) output.value = `${total}`;
  } catch {
    output.value = 'offline';
  }
