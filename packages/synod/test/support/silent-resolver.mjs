// Five members lose two, whose names then get no answer from the resolver. Runs in namespaces in which ./hosts is /etc/hosts.
import { createSocket } from 'node:dgram';
import dns from 'node:dns';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { embed } from 'synod';

const ids = ['n1', 'n2', 'n3', 'n4', 'n5'];
const peers = Object.fromEntries(ids.map((id, at) => [id, `ws://host-${id}:${7001 + at}`]));
const start = (id) => embed({ id, peers, directory: id, token: 'a secret of sufficient length' });
const publish = (known) => writeFileSync('hosts', known.map((id) => `127.0.0.1 host-${id}\n`).join(''));
async function until(test) {
  while (!(await test())) await sleep(100);
}

/** An exception would only fail one connection. */
function fail(message) {
  console.error(message);
  process.exit(1);
}

// Records the real lookups of the lost names.
let isLost = false;
const running = [];
const timedOut = [];
const { lookup } = dns;
dns.lookup = (host, ...rest) => {
  if (!/^host-n[45]$/.test(host) || !isLost) return lookup(host, ...rest);
  if (running.includes(host)) fail(`a second lookup of ${host} has started`);
  if (timedOut.includes(host) && running.some((other) => timedOut.includes(other)))
    fail(`${host} has not waited for its turn`);
  running.push(host);
  const done = rest.pop();
  return lookup(host, ...rest, (error, ...found) => {
    running.splice(running.indexOf(host), 1);
    if (error?.code === 'EAI_AGAIN') timedOut.push(host);
    done(error, ...found);
  });
};

createSocket('udp4').bind(53, '127.0.0.1').unref();
publish(ids);
const nodes = await Promise.all(ids.map(start));
await until(() => nodes.every((node) => node.isReady));
for (const node of nodes.splice(3)) await node.close();
publish(ids.slice(0, 3));
isLost = true;
await until(() => timedOut.length >= 3);

// The application's lookup ends while that of a lost name still runs.
await until(async () => {
  const before = timedOut.length;
  const wasRunning = running.length > 0;
  await dns.promises.lookup('host-n1');
  return wasRunning && timedOut.length === before;
});

// The majority needs the restarted member.
await nodes[0].close();
nodes[0] = await start('n1');
await nodes[0].client.keys('app/').put('key', 1, { timeoutMs: 60_000 });
await until(async () => /name (that )?does not resolve/.test(JSON.stringify(await nodes[0].explain())));
await Promise.all(nodes.map((node) => node.close()));
console.log('done');
