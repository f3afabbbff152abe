import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { machine, open } from 'synod';

const { ID, DATA, PORT, PEERS, PEER_TOKEN, OPS_TOKEN } = process.env;
const counter = machine({ initial: { total: 0 }, commands: { add: (state) => ++state.total } });

const node = await open({
  machine: counter,
  id: String(ID),
  directory: `${DATA}/${ID}`,
  peers: JSON.parse(String(PEERS)),
  token: PEER_TOKEN,
  monitoring: { url: `http://127.0.0.1:${PORT}/ops`, record: { directory: `${DATA}/recordings` } },
});
const operate = await node.requestHandler({ token: OPS_TOKEN });

const pending = new Set();
let isStopping = false;
const server = createServer((request, response) => {
  if (isStopping) response.setHeader('connection', 'close');
  if (isStopping && request.url?.startsWith('/ops/v1/health')) return void response.writeHead(503).end();
  // The function is called for all requests that are not for the node.
  operate(request, response, () => {
    const answered = node.commands.add().then(
      (total) => response.end(String(total)),
      (error) => response.writeHead(503).end(error.message),
    );
    pending.add(answered);
    void answered.then(() => pending.delete(answered));
  });
}).listen(Number(PORT), '127.0.0.1');

async function shutDown() {
  isStopping = true;
  await setTimeout(1000); // Clients close their connections, and the load balancer removes this node.
  server.close();
  await Promise.all(pending);
  await node.close();
}
process.once('SIGTERM', () => void shutDown());
