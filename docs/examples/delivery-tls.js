import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { connect, createServer } from 'node:tls';
import { udpServer, udpStream } from '@synod/integrity/stream';

const psk = randomBytes(32); // a secret that both sides know
const ciphers = 'TLS_AES_128_GCM_SHA256';

const tlsServer = createServer({ ciphers, pskCallback: () => psk }, (secure) => {
  secure.on('error', (error) => console.error(error.message));
  secure.end('a secret message').resume();
});
// Node.js does not close a connection whose TLS handshake has timed out.
tlsServer.on('tlsClientError', (_error, secure) => secure.destroy());
const socket = createSocket('udp4').bind(0, '127.0.0.1');
const server = udpServer(socket, (stream) => tlsServer.emit('connection', stream));
await once(socket, 'listening');

const client = connect({
  socket: udpStream(createSocket('udp4'), { host: '127.0.0.1', port: socket.address().port }),
  ciphers,
  pskCallback: () => ({ psk, identity: 'client' }),
  ca: [], // accept no certificate in place of the secret
});
console.log(await text(client));
await server.close();
