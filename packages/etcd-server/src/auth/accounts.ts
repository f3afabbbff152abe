/** Users and roles. They are stored as JSON in the metadata of the replicated store. */
import { parseBytes } from '@synod/core/internal';
import type { Wire } from '@synod/etcd-client/wire';
import { intervalOf, type KeyInterval, type KeyRange } from '@synod/kv';

/** A stored user. */
export interface User {
  /** The bcrypt hash of the password; empty if the user has none. */
  readonly password: string;
  /** Names of the roles, sorted. */
  readonly roles: readonly string[];
}

/** A stored permission of a role. The keys are in base64. */
export interface Grant {
  /** One of {@link grantTypes}. */
  readonly type: number;
  readonly key: string;
  readonly rangeEnd: string;
}

/** What a user may do. */
export interface Rights {
  readonly user: string;
  readonly roles: readonly string[];
  canRead(range: KeyRange<Uint8Array>): boolean;
  canWrite(range: KeyRange<Uint8Array>): boolean;
}

/** Sets a metadata entry, or deletes it if the value is undefined. */
export type MetadataChange = readonly [name: string, value: string | undefined];

/** The values of etcd's `Permission.Type`. */
const grantTypes = { read: 0, write: 1, readWrite: 2 } as const;
/** Name of the administrator role. It is also the name of the administrator user, who must have this role. */
export const root = 'root';

const names = { enabled: 'auth/enabled', secret: 'auth/secret', user: 'auth/user/', role: 'auth/role/' };

/**
 * Returns whether a command of the store may enable authentication. False positives are possible, but false negatives
 * are not.
 */
export function mayEnableAuth(command: Uint8Array): boolean {
  const { buffer, byteOffset, length } = parseBytes(command, 'command');
  return Buffer.from(buffer, byteOffset, length).includes(names.enabled);
}

/** The users and roles at one metadata version. */
export class Accounts {
  readonly isEnabled: boolean;
  /**
   * The secret with which tokens of the kind `simple` are signed. Created at the first login, and deleted when
   * authentication is disabled.
   */
  readonly secret: string | undefined;
  readonly users = new Map<string, User>();
  readonly roles = new Map<string, readonly Grant[]>();
  readonly #rights = new Map<string, Rights>();

  constructor(metadata: ReadonlyMap<string, string>) {
    this.isEnabled = metadata.has(names.enabled);
    this.secret = metadata.get(names.secret);
    for (const [name, value] of metadata) {
      if (name.startsWith(names.user)) this.users.set(name.slice(names.user.length), JSON.parse(value));
      if (name.startsWith(names.role)) this.roles.set(name.slice(names.role.length), JSON.parse(value));
    }
  }

  /** Returns the rights of a user, or undefined if there is no such user. */
  rightsOf(user: string): Rights | undefined {
    const roles = this.users.get(user)?.roles;
    if (roles === undefined || this.#rights.has(user)) return this.#rights.get(user);
    const grants = roles.flatMap((role) => this.roles.get(role) ?? []);
    const rights = {
      user,
      roles,
      canRead: coverage(grants, grantTypes.read),
      canWrite: coverage(grants, grantTypes.write),
    };
    this.#rights.set(user, rights);
    return rights;
  }
}

/** Creates the metadata changes that store accounts. An undefined value deletes the entry. */
export const accountChanges = {
  enabled: (isEnabled: boolean): MetadataChange => [names.enabled, isEnabled ? 'true' : undefined],
  secret: (secret: string | undefined): MetadataChange => [names.secret, secret],
  user: (name: string, user: User | undefined): MetadataChange => [
    names.user + name,
    user && JSON.stringify(user),
  ],
  role: (name: string, grants: readonly Grant[] | undefined): MetadataChange => [
    names.role + name,
    grants && JSON.stringify(grants),
  ],
};

/** Converts a stored permission to etcd's message. */
export function permissionOf({ type, key, rangeEnd }: Grant): Wire<'Permission'> {
  return { permType: type, key: Buffer.from(key, 'base64'), rangeEnd: Buffer.from(rangeEnd, 'base64') };
}

/** Converts etcd's message to a stored permission. */
export function grantOf({ permType, key, rangeEnd }: Wire<'Permission'>): Grant {
  return {
    type: permType,
    key: Buffer.from(key).toString('base64'),
    rangeEnd: Buffer.from(rangeEnd).toString('base64'),
  };
}

/** Returns a function that tests whether the grants of a type together cover every key of a range. */
function coverage(grants: readonly Grant[], type: number): Rights['canRead'] {
  const granted: readonly KeyInterval[] = grants
    .filter((grant) => grant.type === type || grant.type === grantTypes.readWrite)
    .map((grant) => intervalOf(permissionOf(grant)))
    .sort((left, right) => (left.first < right.first ? -1 : 1));
  return (range) => {
    const wanted = intervalOf(range);
    let uncovered = wanted.first;
    for (const { first, end } of granted) {
      if (first > uncovered) return false;
      if (end === undefined) return true;
      if (end <= uncovered) continue;
      if (wanted.end !== undefined && wanted.end <= end) return true;
      uncovered = end;
    }
    return false;
  };
}
