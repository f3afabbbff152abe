import { createCluster } from '@synod/node/backup';
import { SqliteMachine } from './sqlite-machine.js';

const machine = new SqliteMachine(process.argv[2]);
const options = { cluster: 'bookings', directory: 'data/sqlite', ids: ['n1', 'n2', 'n3'] };
await createCluster(options, async () => ({ machine }));
machine.close();
