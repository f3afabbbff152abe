import { createServer } from 'node:http';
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

const server = createServer((request, response) =>
  // The function is called for all requests that are not for the node.
  operate(request, response, () => {
    node.commands.add().then(
      (total) => response.end(String(total)),
      (error) => response.writeHead(503).end(error.message),
    );
  }),
).listen(Number(PORT), '127.0.0.1');

process.once('SIGTERM', () => void node.close().finally(() => server.close()));
