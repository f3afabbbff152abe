import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { machine, open, restore, verifyBackup } from 'synod';

const notes = machine({
  initial: { notes: new Set() },
  commands: {
    add(state, text, { index }) {
      state.notes.add(text);
      return index;
    },
  },
});
const folder = await mkdtemp(join(tmpdir(), 'notes-'));
const file = join(folder, 'monday.backup');

const old = await open({ machine: notes, id: 'n1', directory: join(folder, 'old') });
await old.commands.add('before the backup');
await old.backup(file);
const lastToken = await old.commands.add('after the backup');
await old.close();

console.log('taken by', (await verifyBackup(file)).node);
const { cluster, engine } = await restore({ file, directory: join(folder, 'new'), ids: ['n1'] });
const node = await open({ machine: notes, id: 'n1', directory: join(folder, 'new', 'n1'), cluster, engine });
console.log(await node.read((state) => [...state.notes]));
console.log('tokens still grow:', (await node.commands.add('after the restore')) > lastToken);
await node.close();
await rm(folder, { recursive: true });
