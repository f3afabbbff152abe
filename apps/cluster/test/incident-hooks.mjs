/**
 * Preloaded into the nodes of an incident cluster. While the file SYNOD_FAULTS.slow exists, each sync takes 300 ms
 * longer, while SYNOD_FAULTS.stuck exists, it waits, and while SYNOD_FAULTS.broken exists, it fails. While
 * SYNOD_FAULTS.diverge exists, commands are lost, if SYNOD_FAULTS.patched existed at the start.
 * Connections are opened from the address SYNOD_HOST.
 */
import { existsSync } from 'node:fs';
import { register } from 'node:module';
import { Socket } from 'node:net';
import { injectDiskFault } from '@synod/testing/disk-faults';

const isOn = (fault) => existsSync(`${process.env.SYNOD_FAULTS}.${fault}`);

await injectDiskFault(({ name, fs }, faults) => {
  if (name !== 'datasync') return undefined;
  if (fs.existsSync(`${faults}.stuck`)) return 'hang';
  if (fs.existsSync(`${faults}.broken`)) return 'EIO';
  return fs.existsSync(`${faults}.slow`) ? 300 : undefined;
}, process.env.SYNOD_FAULTS);

globalThis.patchStore = (Store) => {
  const { apply } = Store.prototype;
  Store.prototype.apply = function (...args) {
    return apply.apply(isOn('diverge') ? new Store() : this, args);
  };
};

/** A module hook. A node runs from one bundle, so its classes cannot be imported. */
async function load(url, context, next) {
  const loaded = await next(url, context);
  const source = String(loaded.source);
  const start = /\bKvStateMachine = class[^{]*\{/;
  if (!source.includes('/kv-state-machine.ts')) return loaded;
  if (!start.test(source)) throw new Error(`${url} does not match ${start}`);
  return { ...loaded, source: source.replace(start, '$& static { patchStore(this); }') };
}
if (isOn('patched')) register(`data:text/javascript,export ${encodeURIComponent(load)}`);

const { connect } = Socket.prototype;
Socket.prototype.connect = function (...args) {
  args.flat()[0].localAddress = process.env.SYNOD_HOST;
  return connect.apply(this, args);
};
