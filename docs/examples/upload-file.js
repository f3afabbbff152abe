import { createSocket } from 'node:dgram';
import { createReadStream } from 'node:fs';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { udpStream } from '@synod/integrity/stream';

const [file, host, port] = process.argv.slice(2);
const stream = udpStream(createSocket('udp4'), { host, port: Number(port) });
await pipeline(createReadStream(file), stream);
if ((await text(stream)) !== 'stored') throw new Error(`the server did not confirm ${file}`);
