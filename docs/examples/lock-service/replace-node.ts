import { open } from 'synod';
import { locks } from './locks.ts';

const address = 'ws://127.0.0.1:7144';
const join = 'ws://127.0.0.1:7141'; // any member that is running
const node = await open({ machine: locks, id: 'n4', directory: 'data/lock-service/n4', address, join });
process.once('SIGTERM', () => void node.close());
const members = await node.members.replace('n3', 'n4');
console.log(members.map(({ id, role }) => `${id} ${role}`).join(', '));
