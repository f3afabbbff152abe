/** Keys that expire: each write gets a lease that nobody renews. */
import { randomBytes } from 'node:crypto';
import { InvalidArgumentError } from '@synod/core';
import { describeThrown, parseInteger } from '@synod/core/toolkit';
import type { CallOptions } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';

/** etcd's longest lease. */
const ttlMsMax = 9e12;

/** Checks the option `ttlMs` of a write. */
export function parseExpiry({
  ttlMs,
  session,
}: {
  readonly ttlMs?: unknown;
  readonly session?: unknown;
}): number | undefined {
  if (ttlMs === undefined) return undefined;
  if (session === undefined) return parseInteger(ttlMs, 'ttlMs', 1000, ttlMsMax);
  throw new InvalidArgumentError('both ttlMs and session are given: a key can have only one of them');
}

/**
 * Grants a lease and returns its id. The id is chosen here, not by the store. A store that is embedded in this process
 * ties the leases whose ids it chooses to the process, so a restart would delete the key early.
 */
export async function grantExpiry(
  connection: Connection,
  ttlMs: number,
  { signal, timeoutMs }: CallOptions,
): Promise<bigint> {
  const ID = (randomBytes(8).readBigUInt64BE() >> 2n) | (1n << 62n);
  try {
    await connection.call(
      'LeaseGrant',
      { ID, TTL: Math.ceil(ttlMs / 1000) },
      { isRepeatable: true, signal, timeoutMs },
    );
  } catch (error) {
    // If the lease already exists, an earlier attempt of this call has created it, which counts as success.
    if (!describeThrown(error).includes('lease already exists')) throw error;
  }
  return ID;
}

/** Revokes the lease of a refused write, so that the lease does not occupy the store's memory until it expires. */
export function revokeUnused(connection: Connection, ID: bigint): void {
  connection.call('LeaseRevoke', { ID }, { isRepeatable: true }).catch(() => {});
}
