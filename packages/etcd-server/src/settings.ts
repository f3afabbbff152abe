/** Derives a server's quota, size limits and features from its settings. */
import { memoryLimit } from '@synod/core/toolkit';
import { defaultTransportLimits, type TransportLimits } from '@synod/transport-ws';

/** Size limits under which every accepted request can be replicated. */
interface SizeLimits {
  /** Maximum size of a request message, for the client port. */
  readonly messageBytesMax: number;
  /** Maximum size of a command, for the node. */
  readonly commandBytesMax: number;
  /** Limits for the transport. */
  readonly transport: Partial<TransportLimits>;
}

/** The quota if the setting `quotaBytes` is 0. */
export const quotaBytesDefault = 2 * 2 ** 30;

/**
 * Returns the store's quota: `given`, or a default that fits the memory limit of this process. Under writes at full
 * speed, a node needs about 300 MiB plus 2.5 times the size of the store. Because of the fixed 300 MiB, the store gets
 * a smaller share of a memory limit below 1 GiB.
 *
 * @param given - The setting `quotaBytes`. 0 stands for the default, and `Number.MAX_SAFE_INTEGER` for none.
 * @param warn - Called if the given quota is far too large for the memory limit.
 */
export function fitQuota(given: number, warn: (message: string) => void): number {
  const limit = memoryLimit();
  const share = limit < 2 ** 30 ? 1 / 8 : 1 / 4;
  const fitting = Math.floor(share * limit);
  if (given > 2 * fitting && given < Number.MAX_SAFE_INTEGER)
    warn(
      `the quota is ${given} bytes, but a store of that size does not fit into the memory limit of ${limit} bytes: lower the quota to ${fitting}, or raise the limit to four times the quota and at least 1 GiB`,
    );
  return given || Math.min(quotaBytesDefault, fitting);
}

/** Returns whether an etcd version such as `3.5.0` is 3.`minor` or later. */
export function isAtLeast(version: string, minor: number): boolean {
  return Number(version.split('.')[1]) >= minor;
}

/**
 * Derives the limits of the other components from the server's request size limit.
 *
 * @param requestBytesMax - The server's setting `requestBytesMax`.
 */
export function sizeLimits(requestBytesMax: number): SizeLimits {
  // A gRPC message may exceed the maximum request size by this margin, as in etcd.
  const overheadBytes = 512 * 1024;
  const commandBytesMax = Math.max(requestBytesMax + overheadBytes, 2 * 2 ** 20);
  const frameBytesMax = Math.max(commandBytesMax + overheadBytes, defaultTransportLimits.frameBytesMax);
  return {
    messageBytesMax: requestBytesMax + overheadBytes,
    commandBytesMax,
    transport: {
      frameBytesMax,
      protocolLaneBytesMax: 4 * frameBytesMax,
      snapshotLaneBytesMax: frameBytesMax,
      callBytesMax: 4 * frameBytesMax,
      callLaneBytesMax: 2 * frameBytesMax,
    },
  };
}
