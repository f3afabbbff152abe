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
 * Returns the id of a new lease. The client chooses it, because an embedded node that restarts revokes the leases whose ids it
 * has chosen for its earlier process.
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
    // An earlier attempt has been applied.
    if (!describeThrown(error).includes('lease already exists')) throw error;
  }
  return ID;
}

/** Revokes the lease of a write that was refused. It would take memory in the store until it expires. */
export function revokeUnused(connection: Connection, ID: bigint): void {
  connection.call('LeaseRevoke', { ID }, { isRepeatable: true }).catch(() => {});
}
