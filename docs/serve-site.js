// `npm run docs`: serves the built site on this machine. `vitepress preview` would listen on all network interfaces.
import { once } from 'node:events';
import { createReadStream, existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { fileURLToPath } from 'node:url';
import sirv from 'sirv';

const site = new URL('.vitepress/dist/', import.meta.url);
const host = '127.0.0.1';
const usualPort = 4173;

// With `dev`, it looks for a file at each request, and so finds the files of a later build.
// Without `etag`, it would send `no-store`, which keeps pages out of a browser's back/forward cache.
const sendFile = sirv(fileURLToPath(site), { dev: true, etag: true, onNoMatch: sendNotFound });
const server = createServer((request, response) => {
  // The links of a directory's page are relative, so its address needs the final slash. GitHub Pages adds it too.
  const [, path, query = ''] = /^((?:\/[\w-]+)+)(\?.*)?$/.exec(request.url) ?? [];
  if (path !== undefined && existsSync(new URL(`.${path}/index.html`, site)))
    response.writeHead(301, { location: `${path}/${query}` }).end();
  else sendFile(request, response);
});
await listen(usualPort).catch(() => listen(0));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(0));
console.log(`\nThe documentation is at http://${host}:${server.address().port}/\nPress Ctrl-C to stop.`);

function listen(port) {
  return once(server.listen(port, host), 'listening');
}

function sendNotFound(_request, response) {
  response.writeHead(404, { 'content-type': 'text/html; charset=utf-8' });
  createReadStream(new URL('404.html', site))
    .on('error', () => response.end())
    .pipe(response);
}
