/** The store of a view in the real React, Vue and Svelte, without an adapter. */
import { build } from 'esbuild';
import { Window } from 'happy-dom';
import { compile } from 'svelte/compiler';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { createClient } from '../../src/client.js';
import { expose } from '../../src/server.js';
import { openCluster } from '../../src/testing.js';
import { isMember, rooms, secretOf } from './rooms.js';
import type * as components from './view-components.js';

const svelteRoom = `
<script>
  const { client, id } = $props();
  const room = $derived(client.view('room', id));
</script>
<p>{$room.status} {$room.value}</p>`;
let bundle = '';

beforeAll(async () => {
  const contents = `${compile(svelteRoom, { name: 'Room' }).js.code}\nexport * from './view-components.ts';`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: import.meta.dirname },
    bundle: true,
    write: false,
    globalName: 'components',
    conditions: ['development'],
    define: {
      'process.env.NODE_ENV': '"development"',
      __VUE_OPTIONS_API__: 'false',
      __VUE_PROD_DEVTOOLS__: 'false',
      __VUE_PROD_HYDRATION_MISMATCH_DETAILS__: 'false',
    },
  });
  bundle = `${outputFiles[0]?.text}; components`;
});

it.each(['withReact', 'withVue', 'withSvelte'] as const)('a component follows a view %s', async (name) => {
  await using cluster = await openCluster(rooms, { size: 1 });
  const node = cluster.node('n1');
  const args = vi.fn((id: string) => id);
  const room = { input: z.string(), args, allow: isMember, select: secretOf };
  await using api = expose(node, { listen: 0, authenticate: () => ({ id: 'ada' }) }).view('room', room);
  await api.start();
  await using client = createClient<typeof api>({ url: `ws://127.0.0.1:${api.server.address?.port}/` });

  const complaints = vi.fn();
  const window = new Window({ console: { ...console, error: complaints, warn: complaints } });
  onTestFinished(() => window.happyDOM.close());
  const page: typeof components & { default: never } = window.eval(bundle);
  const target = window.document.body.appendChild(window.document.createElement('div'));
  const shows = (text: string) =>
    expect.poll(() => target.textContent.trim(), { timeout: 30_000 }).toBe(text);

  const mounted = page[name](target as never, client, page.default);
  await shows('live 0');
  await node.commands.change({ secret: 1 });
  await shows('live 1');
  mounted.show('b');
  await shows('failed');
  mounted.show('a');
  await shows('live 1');
  mounted.remove();
  await expect.poll(() => Object(node)['~expose'].views().heldBytes, { timeout: 30_000 }).toBe(0);
  // Neither a render nor React's strict mode has opened a further stream.
  expect(args.mock.calls.map(([id]) => id)).toEqual(['a', 'b', 'a']);
  expect(complaints.mock.calls).toEqual([]);
});
