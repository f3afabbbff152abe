/**
 * Preloaded into a node to simulate disk failures. The file in SYNOD_BROKEN_DISK specifies the failure while it exists:
 * with `n2 EIO datasync`, every datasync of node n2 fails with EIO.
 */
import { injectDiskFault } from '@synod/testing/disk-faults';

function failAsListed({ name, fs }, { faultFile, argv }) {
  try {
    const [node, code, broken] = fs.readFileSync(faultFile, 'utf8').split(' ');
    return broken === name && argv.includes(node) ? code : undefined;
  } catch {
    return undefined;
  }
}

await injectDiskFault(failAsListed, { faultFile: process.env.SYNOD_BROKEN_DISK ?? '', argv: process.argv });
