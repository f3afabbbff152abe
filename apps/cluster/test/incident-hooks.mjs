/**
 * Preloaded into the nodes of an incident cluster. While the file SYNOD_FAULTS.slow exists, each sync takes 300 ms
 * longer, while SYNOD_FAULTS.stuck exists, it waits, and while SYNOD_FAULTS.broken exists, it fails. While
 * SYNOD_FAULTS.diverge exists, commands are lost. Connections are opened from the address SYNOD_HOST.
 */
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { KvStateMachine } from '@synod/etcd-server/internal';

const isOn = (fault) => existsSync(`${process.env.SYNOD_FAULTS}.${fault}`);

const file = await open(new URL(import.meta.url));
const handles = Object.getPrototypeOf(file);
await file.close();
const { datasync } = handles;
handles.datasync = async function () {
  if (isOn('slow')) await sleep(300);
  while (isOn('stuck')) await sleep(100);
  if (isOn('broken')) throw Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO' });
  return datasync.call(this);
};

const { apply } = KvStateMachine.prototype;
KvStateMachine.prototype.apply = function (...args) {
  return apply.apply(isOn('diverge') ? new KvStateMachine() : this, args);
};

const { connect } = Socket.prototype;
Socket.prototype.connect = function (...args) {
  args.flat()[0].localAddress = process.env.SYNOD_HOST;
  return connect.apply(this, args);
};
