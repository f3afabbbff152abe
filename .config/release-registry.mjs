// A temporary npm registry on this machine, for release-check.mjs. It has no connection to any other registry.
import { once } from 'node:events';
import * as path from 'node:path';
import { runServer } from 'verdaccio';

/**
 * Starts a registry that stores its packages in `directory`. It does not keep the process running.
 * Returns its URL, and the options with which npm uses no other registry.
 */
export async function startRegistry(directory) {
  const server = await runServer({
    configPath: path.join(directory, 'config.yaml'),
    self_path: directory,
    storage: path.join(directory, 'storage'),
    auth: { htpasswd: { file: path.join(directory, 'users') } },
    uplinks: {},
    packages: { '**': { access: '$all', publish: '$all' } },
    web: { enable: false },
    log: { type: 'stdout', format: 'json', level: 'fatal' },
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const address = `//127.0.0.1:${server.address().port}/`;
  const url = `http:${address}`;
  // npm refuses to publish without a token, although this registry needs none.
  const options = [`--registry=${url}`, `--@synod:registry=${url}`, `--${address}:_authToken=none`];
  return { url, options };
}
