/**
 * Preloaded into a node to simulate disk failures. The file in SYNOD_BROKEN_DISK specifies the failure while it exists:
 * with `n2 EIO datasync`, every datasync of node n2 fails with EIO. With `EROFS`, it cannot delete files either.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { injectDiskFault } from '@synod/testing/disk-faults';

function failAsListed({ name, fs }, { faultFile, argv }) {
  try {
    const [node, code, broken] = fs.readFileSync(faultFile, 'utf8').split(' ');
    return broken === name && argv.includes(node) ? code : undefined;
  } catch {
    return undefined;
  }
}

const data = { faultFile: process.env.SYNOD_BROKEN_DISK ?? '', argv: process.argv };
await injectDiskFault(failAsListed, data);

const { rm } = fs.promises;
fs.promises.rm = async (...args) => {
  if (failAsListed({ name: 'write', fs }, data) !== 'EROFS') return await rm(...args);
  throw Object.assign(new Error('EROFS: injected, rm'), { code: 'EROFS' });
};
syncBuiltinESMExports();
