/** Detects Bun, whose own `ws` and `node:http` do not expose the TCP connection. */

/** Whether this process runs on Bun. */
export const isBun = 'bun' in process.versions;
