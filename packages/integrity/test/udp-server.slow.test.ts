/** A server with many clients on simulated sockets, in virtual time. */
import { it } from 'vitest';
import { useVirtualTime } from './stream-link.js';
import { expectUploads } from './udp-network.js';

useVirtualTime();

it('receives the files of 200 clients with 5 % loss, and keeps no stream, also of 10 killed clients', () =>
  expectUploads(200, 10));
