import { accessSync, mkdtempDisposableSync } from 'node:fs';
import { backup, DatabaseSync } from 'node:sqlite';
import { createCluster } from '@synod/node/backup';
import { applicationId, SqliteMachine } from './sqlite-machine.js';

const [file = '', ...given] = process.argv.slice(2);
const ids = given.length > 0 ? given : ['n1', 'n2', 'n3'];
accessSync(file); // SQLite's own error would not name the cause.
// Only a copy gets the machine's id, so that no server ever replaces the original.
using scratch = mkdtempDisposableSync('scratch-');
const copy = `${scratch.path}/copy.db`;
{
  using original = new DatabaseSync(file, { readOnly: true });
  await backup(original, copy);
  using db = new DatabaseSync(copy);
  db.exec(`PRAGMA application_id = ${applicationId}`);
}
const machine = new SqliteMachine(copy);
const options = { cluster: 'bookings', directory: 'data/sqlite', ids };
await createCluster(options, async () => ({ machine }));
machine.close();
