/** Reads the mark that a node keeps in its data directory while authentication is enabled. */
import { existsSync } from 'node:fs';
import * as path from 'node:path';
import { authMark } from '@synod/etcd-server/internal';

/** Returns whether authentication was enabled when a node last ran. It needs no open storage, because ports open first. */
export function hadAuthentication(data: string): boolean {
  return existsSync(path.join(data, `${authMark}.mark`));
}
