/**
 * A frozen store refuses every change, and neither renews nor expires leases. Its data can then move to another cluster
 * while clients still run: no write is left behind, no further fencing token is issued, and each holder of a lock is told
 * of the loss before the copy of its lease can expire.
 *
 * Freezing sets the common fence, so a command that was checked before the store was frozen is refused if it is applied later.
 */

import { SynodError } from '@synod/core';
import { frozenMessage } from '@synod/etcd-client/wire';
import { encodeSetMetadata, type KvStateMachine } from '../kv/index.js';
import type { ReplicatedKv } from './replicated-kv.js';

const name = 'frozen';

/** Returns whether the store is frozen, as far as this node knows. */
export function isFrozen(machine: KvStateMachine): boolean {
  return machine.metadata.has(name);
}

/** Throws if the store is frozen. */
export function checkNotFrozen(machine: KvStateMachine): void {
  if (isFrozen(machine))
    throw new SynodError({
      code: 'FROZEN',
      message: `${frozenMessage}: connect to etcd, or run "synod export --unfreeze"`,
    });
}

/** Freezes the store, or ends that state. */
export async function setFrozen(kv: ReplicatedKv, frozen: boolean): Promise<void> {
  const create = () => encodeSetMetadata([[name, frozen ? 'true' : undefined], kv.fence(undefined)]);
  await kv.write(create, { freesSpace: true });
}
