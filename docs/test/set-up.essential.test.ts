/** What the commands of the README need from a machine: a version of Node.js, and npm's way to the registry. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));

afterEach(cleanUp);

describe.each([
  '.config/start.mjs',
  '.config/test.mjs',
  'apps/cluster/dist/main.js',
  'packages/etcd-server/dist/main.js',
  'packages/synod/dist/main.js',
])('%s', (program) => {
  it.each(['24.20.0', '26.9.0'])('refuses Node %s with one sentence', async (version) => {
    const pretend = `data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${version}'})`;
    const child = new Subprocess([process.execPath, '--import', pretend, join(root, program), '--help']);
    expect(await child.ended).toMatchObject({ code: 1 });
    expect(child.output).toBe(`Synod needs Node 26.15 or newer, but this is Node ${version}.\n`);
  });
});

describe("the installation follows npm's variables", () => {
  const notFound = () => vi.fn<RequestListener>((_, response) => void response.writeHead(404).end('{}'));

  it('for the registry and its authority', async () => {
    const authority = createAuthority({ name: 'registry', days: 1 });
    const cafile = join(await temporaryDirectory('authority'), 'ca.pem');
    await writeFile(cafile, authority.cert);
    const registry = notFound();
    const keys = issueCertificate(authority, {
      days: 1,
      dnsNames: ['localhost'],
      ipAddresses: ['127.0.0.1'],
    });
    const address = await listen(createSecureServer(keys, registry));
    await install({ NPM_CONFIG_REGISTRY: `https://${address}`, npm_config_cafile: cafile });
    expect(registry).toHaveBeenCalled();
  });

  it('for a proxy', async () => {
    const proxy = notFound();
    const address = await listen(createServer(proxy));
    await install({
      npm_config_registry: 'http://127.0.0.1:1',
      npm_config_proxy: `http://${address}`,
      npm_config_noproxy: 'example.invalid',
    });
    expect(proxy.mock.calls[0]?.[0].url).toMatch(/^http:\/\/127\.0\.0\.1:1\//);
  });
});

async function listen(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Tries to install a package that does not exist, with only the given settings of npm. */
async function install(settings: NodeJS.ProcessEnv) {
  const project = await temporaryDirectory('project');
  await writeFile(join(project, 'package.json'), JSON.stringify({ dependencies: { '@synod/absent': '1' } }));
  const inherited = Object.keys(process.env).filter((name) => /^p?npm_config_|_proxy$/i.test(name));
  const env = { ...Object.fromEntries(inherited.map((name) => [name, undefined])), ...settings };
  const pnpm = [process.execPath, join(root, '.config/pm.mjs')];
  await new Subprocess([...pnpm, '--dir', project, 'install', '--config.fetch-retries=0'], { env }).ended;
}
