import { accessSync } from 'node:fs';
import { createCluster } from '@synod/node/backup';
import { SqliteMachine } from './sqlite-machine.js';

const [file = ''] = process.argv.slice(2);
accessSync(file); // SQLite would create a missing file, and the cluster would be empty.
const machine = new SqliteMachine(file);
const options = { cluster: 'bookings', directory: 'data/sqlite', ids: ['n1', 'n2', 'n3'] };
await createCluster(options, async () => ({ machine }));
machine.close();
