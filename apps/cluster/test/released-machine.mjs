// Opens a machine of the package synod in a directory, calls one command and prints the state. With "close" it takes a
// snapshot. Otherwise it ends as in a crash. The fixtures in golden/releases contain this machine, so do not change it.
import { machine, open } from 'synod';

const [directory, end] = process.argv.slice(2);
const visits = machine({
  initial: { pages: new Map(), bytes: new Uint8Array([1, 2]) },
  timers: { forget: (state, page) => void state.pages.delete(page) },
  commands: {
    visit(state, page, { after }) {
      const count = (state.pages.get(page)?.count ?? 0n) + 1n;
      state.pages.set(page, { count, day: new Date(0) });
      after(86_400_000, 'forget', page);
    },
  },
});

const node = await open({ machine: visits, id: 'n1', directory });
await node.commands.visit('/');
console.log(await node.read((state) => [state.pages.get('/'), state.bytes]));
if (end === 'close') await node.close();
process.exit();
