import { mkdtempDisposableSync } from 'node:fs';
import { restore } from '@synod/node/backup';
import { SqliteMachine } from './sqlite-machine.js';

const [file = '', ...ids] = process.argv.slice(2);
using scratch = mkdtempDisposableSync('scratch-');
const machine = new SqliteMachine(`${scratch.path}/new.db`);
await restore({ file, machine, cluster: 'bookings', directory: 'restored', ids });
machine.close();
