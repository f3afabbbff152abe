/**
 * A reliable duplex stream over UDP or any other datagram link, for Node.js. It contains the timers, checksums,
 * congestion control and backpressure, and needs no options.
 *
 * @example Receive a file, and send it from another process.
 * ```ts
 * import { createSocket } from 'node:dgram';
 * import { createWriteStream } from 'node:fs';
 * import { pipeline } from 'node:stream/promises';
 *
 * // Needs the sender below.
 * await pipeline(udpStream(createSocket('udp4').bind(9000)), createWriteStream('copy.bin'));
 * ```
 * ```ts
 * import { createSocket } from 'node:dgram';
 * import { createReadStream } from 'node:fs';
 * import { pipeline } from 'node:stream/promises';
 *
 * // Needs the receiver above.
 * await pipeline(createReadStream('file.bin'), udpStream(createSocket('udp4'), { host: '127.0.0.1', port: 9000 }));
 * ```
 *
 * @module stream
 */
export type { StreamStatus } from './connection.js';
export { DeliveryStream, type DeliveryStreamOptions, type StreamOptions } from './delivery-stream.js';
export { type UdpStreamOptions, udpStream } from './udp.js';
export { type UdpServer, udpServer } from './udp-server.js';
