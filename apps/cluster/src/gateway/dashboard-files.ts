/**
 * The dashboard's files. They are few and small, so they are read into memory once, and no path from a request reaches
 * the file system.
 */

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { HttpAnswer, HttpRoute } from '@synod/etcd-server/internal/http';

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

const securityHeaders = {
  // The playground computes checksums in WebAssembly. `wasm-unsafe-eval` allows that, but not `eval`.
  'content-security-policy':
    "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
};

const missingPage = `<!doctype html><html lang="en"><meta charset="utf-8"><title>Synod gateway</title>
<h1>Synod gateway</h1><p>This build has no dashboard. The REST interface is available at
<a href="/v1/cluster">/v1/cluster</a>, <code>/v1/kv/{key}</code>, <code>/v1/cluster/events</code>.</p></html>`;

/**
 * Reads all files of a directory, and returns a route for each.
 *
 * @param directory - Directory of the built dashboard. If it does not exist, a page that says so is served.
 */
export async function dashboardRoutes(
  directory = fileURLToPath(new URL('./dashboard', import.meta.url)),
): Promise<readonly HttpRoute[]> {
  const files = new Map<string, HttpAnswer>();
  for (const name of await namesUnder(directory)) {
    const body = await fs.readFile(path.join(directory, name));
    files.set(
      `/${name.split(path.sep).join('/')}`,
      page(body, contentTypes[path.extname(name)], isHashed(name)),
    );
  }
  files.set('/', files.get('/index.html') ?? page(Buffer.from(missingPage), contentTypes['.html'], false));
  return [...files].map(([path, answer]) => ({
    method: 'GET',
    path,
    access: 'operator',
    handler: () => answer,
  }));
}

async function namesUnder(directory: string): Promise<readonly string[]> {
  try {
    const entries = await fs.readdir(directory, { recursive: true, withFileTypes: true });
    const files = entries.filter((entry) => entry.isFile());
    return files.map((entry) => path.relative(directory, path.join(entry.parentPath, entry.name)));
  } catch {
    return [];
  }
}

/** Whether a file name contains a content hash. Such files never change and can be cached forever. */
function isHashed(name: string): boolean {
  return /-[A-Za-z0-9_-]{8,}\.\w+$/.test(name);
}

function page(body: Buffer, type: string | undefined, isImmutable: boolean): HttpAnswer {
  const caching = isImmutable ? 'public, max-age=31536000, immutable' : 'no-cache';
  const headers = {
    ...securityHeaders,
    'content-type': type ?? 'application/octet-stream',
    'cache-control': caching,
  };
  return { status: 200, headers, body };
}
