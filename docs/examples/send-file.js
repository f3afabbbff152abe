import { createSocket } from 'node:dgram';
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { udpStream } from '@synod/integrity/stream';

const [file, host, port] = process.argv.slice(2);
await pipeline(createReadStream(file), udpStream(createSocket('udp4'), { host, port: Number(port) }));
