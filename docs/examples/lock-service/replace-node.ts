import { open } from 'synod';
import { locks } from './locks.ts';

const node = await open({
  machine: locks,
  id: 'n4',
  directory: 'data/n4',
  address: 'ws://127.0.0.1:7004',
  join: 'ws://127.0.0.1:7001',
});
const members = await node.members.replace('n3', 'n4');
console.log(members.map(({ id, role }) => `${id} ${role}`).join(', '));
