// An application with both kinds of nodes, on a system that refuses calls. It ends with the code 0 only if nothing was
// thrown into it, and if nothing keeps it alive. Arguments: a directory, and a pattern for the names of the refused calls.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { embed, machine, open } from 'synod';

const [directory, pattern] = process.argv.slice(2);
const refused = new Set();
let isRefusing = false;

function intercept(owner, label, names, isAsync = false) {
  for (const name of names.filter((each) => new RegExp(pattern).test(`${label}.${each}`)))
    owner[name] = new Proxy(owner[name], {
      apply(original, self, args) {
        if (!isRefusing) return Reflect.apply(original, self, args);
        refused.add(name);
        const error = Object.assign(new Error(`ENOMEM: ${name}`), { code: 'ENOMEM' });
        if (isAsync) return Promise.reject(error);
        throw error;
      },
    });
}

const functionsOf = (owner) => Object.keys(owner).filter((name) => typeof owner[name] === 'function');
const file = await fs.promises.open(new URL(import.meta.url));
await file.close();
intercept(
  fs,
  'fs',
  functionsOf(fs).filter((name) => name.endsWith('Sync')),
);
intercept(fs.promises, 'promises', functionsOf(fs.promises), true);
intercept(
  Object.getPrototypeOf(file),
  'file',
  ['read', 'write', 'stat', 'sync', 'datasync', 'truncate', 'utimes'],
  true,
);
intercept(os, 'os', functionsOf(os));
intercept(process, 'process', ['memoryUsage', 'cpuUsage', 'resourceUsage', 'constrainedMemory', 'cwd']);
syncBuiltinESMExports();

const listened = process.eventNames();
const options = (name) => ({
  id: 'n1',
  directory: `${directory}/${name}`,
  snapshotEntries: 5,
  monitoring: { record: { directory: `${directory}/${name}-recording` } },
});
const store = await embed(options('store'));
const counter = machine({ initial: { total: 0 }, commands: { add: (state) => ++state.total } });
const node = await open({ machine: counter, ...options('machine') });
const write = () => [store.client.keys('').put('a', 1), node.commands.add()];
await Promise.all(write());

isRefusing = true;
// Long enough for all periodic work.
for (let round = 0; round < 10; round++)
  await Promise.allSettled([...write(), store.metrics(), store.status(), node.metrics(), sleep(250)]);
isRefusing = false;
assert.ok(refused.size > 0);
const outcomes = await Promise.allSettled(write());
isRefusing = true;
await Promise.allSettled([store.close(), node.close()]);
isRefusing = false;
assert.deepEqual(process.eventNames(), listened);
console.log(outcomes.every(({ status }) => status === 'fulfilled') ? 'works' : 'stopped');
