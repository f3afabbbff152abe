/**
 * Simulated hardware for tests. {@link SimulatedDrive} is a drive in memory that behaves like a real one when the power
 * fails: writes that were not synced are lost, kept or torn, and unsynced directory entries may be lost. It can also
 * simulate a full disk, I/O errors and flipped bits. All random choices come from a seed, so a failing test can be
 * repeated.
 *
 * {@link SteppedCluster} runs consensus engines in one thread, with a network and disks that the caller controls.
 *
 * @example Unsynced data may be lost in a power failure.
 * ```ts
 * import { Random } from '@synod/core';
 * import { SimulatedDrive } from '@synod/testing';
 *
 * const drive = new SimulatedDrive({ random: new Random(1) });
 * const file = await drive.boot().open('log', 'create');
 * await file.write([Uint8Array.of(1, 2, 3)], 0);
 * drive.crash();
 * await drive.boot().list('.'); // with this seed, the name or nothing
 * ```
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */
export { type DriveOptions, SimulatedDrive } from './drive/simulated-drive.js';
export type { DriveOperation } from './drive/simulated-file-system.js';
export { DiskModel } from './stepped/disk-model.js';
export { membersOf, SteppedCluster, type SteppedClusterOptions } from './stepped/stepped-cluster.js';
export type { NodeActivity, SteppedNode } from './stepped/stepped-node.js';
