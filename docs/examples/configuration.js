// #region open
import { embed } from 'synod';
import { z } from 'zod';

const store = await embed({ id: 'n1', directory: 'data/configuration' });
const { client } = store;

const limits = client.keys('limits/', z.object({ perMinute: z.number().int().positive() }));
await limits.put('search', { perMinute: 60 });
await limits.put('search', { perMinute: -1 }).catch(({ code }) => console.log('refused:', code));
// #endregion open

// #region mirror
const mirror = await limits.mirror({ defaults: { upload: { perMinute: 10 } } });
const limitOf = (route) => mirror.current.get(route)?.perMinute;
console.log('search:', limitOf('search'), 'upload:', limitOf('upload'));
// #endregion mirror

// #region update
await limits.update('search', (old) => ({ perMinute: 2 * (old?.perMinute ?? 10) }));

// Move the stored text, because a schema omits and converts fields.
const stored = client.keys('limits/', 'text');
const search = await stored.get('search');
const { succeeded, revision } = await client.txn({
  when: [stored.unchanged('search', search)],
  write: [stored.putting('find', search.value), stored.deleting('search')],
});
console.log('renamed:', succeeded);
// #endregion update

// #region defaults
const flag = z.object({ isOn: z.boolean(), percent: z.number().default(100) });
const flags = client.keys('flags/', flag, { isDeterministic: true });
await flags.put('dark', { isOn: true });
const dark = await flags.get('dark');
console.log('percent:', dark.value.percent);
// #endregion defaults

// #region react
for await (const current of mirror) {
  console.log('now:', Object.fromEntries(current));
  if (current.has('find')) break; // an application would keep listening
}
// #endregion react

// #region watch
for await (const { changes } of limits.watch({ from: revision })) {
  console.log(changes.map(({ type, key }) => `${type} ${key}`).join(', '));
  break;
}

await store.close();
// #endregion watch
