// Preloaded into a server of a tutorial. SIGUSR2 cuts the process off from the other nodes, and the next one ends that.
// Its connections to the front stay.
import { subscribe } from 'node:diagnostics_channel';

const peerPorts = String(process.env.PEER_PORTS).split(' ').map(Number);
const sockets = new Set();
let isCutOff = false;

function cutIfToPeer(socket) {
  const isToPeer = peerPorts.includes(socket.localPort) || peerPorts.includes(socket.remotePort);
  if (isCutOff && isToPeer) socket.destroy();
}

for (const channel of ['net.client.socket', 'net.server.socket'])
  subscribe(channel, ({ socket }) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    socket.once('connect', () => cutIfToPeer(socket));
    cutIfToPeer(socket);
  });

process.on('SIGUSR2', () => {
  isCutOff = !isCutOff;
  for (const socket of sockets) cutIfToPeer(socket);
});
