import { createSocket } from 'node:dgram';
import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { udpStream } from '@synod/integrity/stream';

const [file, port] = process.argv.slice(2);
await pipeline(udpStream(createSocket('udp4').bind(Number(port))), createWriteStream(file));
