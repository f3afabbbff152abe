import { mkdtempDisposableSync } from 'node:fs';
import { recoverQuorum } from '@synod/node/backup';
import { SqliteMachine } from './sqlite-machine.js';

using scratch = mkdtempDisposableSync('scratch-');
const machine = new SqliteMachine(`${scratch.path}/new.db`);
await recoverQuorum({ directory: `data/sqlite/${process.argv[2]}`, machine });
machine.close();
