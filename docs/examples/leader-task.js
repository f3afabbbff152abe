import { setInterval } from 'node:timers/promises';
import { machine } from 'synod';
import { openCluster } from 'synod/testing';

const reports = machine({
  initial: { author: '' },
  commands: {
    publish(state, { author, token }, { leaderToken }) {
      if (token !== leaderToken) return false;
      state.author = author;
      return true;
    },
  },
});

const cluster = await openCluster(reports);
const tokens = new Map();
for (const node of cluster.nodes)
  node.whileLeading(async ({ signal, token }) => {
    tokens.set(node.id, token);
    for await (const _ of setInterval(20, undefined, { signal }))
      await node.commands.publish({ author: node.id, token }, { signal });
  });

const node = cluster.node('n1');
/** @param {string} previous */
async function nextAuthor(previous) {
  for await (const author of node.watch((state) => state.author)) if (author !== previous) return author;
  return previous;
}

const first = await nextAuthor('');
await node.transferLeadership();
const second = await nextAuthor(first);
console.log('the new token is greater:', tokens.get(second) > tokens.get(first));
const late = { author: first, token: tokens.get(first) };
console.log('a late command of the old task is accepted:', await node.commands.publish(late));
await cluster.close();
