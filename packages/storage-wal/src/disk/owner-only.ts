/** Permissions of the files and directories that a node or a command creates. */

/**
 * Modes for `node:fs` that give access only to the owner, whatever the umask. Windows ignores them.
 *
 * @internal
 */
export const ownerOnly = { file: 0o600, directory: 0o700 } as const;
