import type { ServerResponse } from 'node:http';
import type { HttpRequest } from '@synod/etcd-server/internal/http';
import { expect, it } from 'vitest';
import { dashboardRoutes } from './dashboard-files.js';

it('lets the page run its own scripts and WebAssembly, and no other code', async () => {
  const page = (await dashboardRoutes()).find(({ path }) => path === '/');
  expect(await page?.handler({} as HttpRequest, {} as ServerResponse)).toMatchObject({
    headers: { 'content-security-policy': expect.stringContaining("script-src 'self' 'wasm-unsafe-eval';") },
  });
});
