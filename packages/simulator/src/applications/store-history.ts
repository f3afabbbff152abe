/** The true history of the store. Each revision is recorded when the first replica applies it. */
import type { KvStateMachine } from '@synod/etcd-server/internal';
import type { World } from '../world.js';

/** A write or a deletion of a key. */
export interface Version {
  readonly key: string;
  /** `undefined` for a deletion. */
  readonly value: string | undefined;
  readonly revision: number;
  /** The revision that created the key; 0 for a deletion. */
  readonly createRevision: number;
  readonly lease: bigint;
  /** Virtual time at which it was first applied, in milliseconds. */
  readonly atMs: number;
}

/** All versions of all keys. */
export class StoreHistory {
  /** The newest revision that any replica has applied. */
  revision = 1;
  /**
   * The leases that an operator has asked a running node to revoke. Their holders may lose them without notice.
   *
   * A request that failed counts too, because it may still be committed. If it is not, neither the store nor the holder
   * learns of it. The lease then takes the same code paths as all other leases, which are checked.
   */
  readonly revoked = new Set<bigint>();
  /** The keys that exist. */
  readonly current = new Map<string, Version>();
  /** Called with each new version, before it becomes current. */
  readonly listeners: ((version: Version, previous: Version | undefined) => void)[] = [];
  readonly #world: World;
  readonly #replicas: KvStateMachine[] = [];
  readonly #byRevision: (readonly Version[] | undefined)[] = [];
  readonly #byKey = new Map<string, Version[]>();

  constructor(world: World) {
    this.#world = world;
  }

  /** The highest revision up to which any replica has compacted, at an operator's request or automatically. */
  get compactedRevision(): number {
    return Math.max(0, ...this.#replicas.map(({ compactRevision }) => compactRevision));
  }

  /** Subscribes to a replica's changes, and records the revisions that are new. */
  watch(machine: KvStateMachine): void {
    this.#replicas.push(machine);
    machine.subscribe({
      onChange: (revision, changes) => {
        if (revision <= this.revision) return;
        const atMs = this.#world.nowMs;
        const versions = changes.map((change): Version => {
          const deleted = { value: undefined, createRevision: 0, lease: 0n };
          const { key, value, createRevision, lease } =
            change.type === 'delete' ? { key: change.key, ...deleted } : change.kv;
          return { key: textOf(key), value: value && textOf(value), revision, createRevision, lease, atMs };
        });
        this.revision = revision;
        this.#byRevision[revision] = versions;
        for (const version of versions) this.#add(version);
      },
    });
  }

  /** Returns the changes of a revision. */
  changesAt(revision: number): readonly Version[] {
    return this.#byRevision[revision] ?? [];
  }

  /** Returns the changes under a prefix in the first revision after `revision` that has any. */
  nextChanges(prefix: string, revision: number): readonly Version[] {
    for (let next = revision + 1; next <= this.revision; next++) {
      const changes = this.changesAt(next).filter(({ key }) => key.startsWith(prefix));
      if (changes.length > 0) return changes;
    }
    return [];
  }

  /** Returns the last change of a key up to a revision. */
  versionAt(key: string, revision: number): Version | undefined {
    const versions = this.#byKey.get(key) ?? [];
    let position = versions.length - 1;
    while ((versions[position]?.revision ?? 0) > revision) position--;
    return versions[position];
  }

  /** Returns the first version of a lock's key. The lock's fencing token is the revision that created the key. */
  lockOf(token: number): Version | undefined {
    return this.changesAt(token).find(({ createRevision }) => createRevision === token);
  }

  /** Returns whether the key of the lock with a fencing token still exists. */
  holds(token: number): boolean {
    return this.current.get(this.lockOf(token)?.key ?? '')?.createRevision === token;
  }

  #add(version: Version): void {
    const { key, value, revision } = version;
    this.#world.log(
      '',
      () => `revision ${revision}: ${key} ${value === undefined ? 'deleted' : `= ${value}`}`,
    );
    for (const listener of this.listeners) listener(version, this.current.get(key));
    if (value === undefined) this.current.delete(key);
    else this.current.set(key, version);
    if (!this.#byKey.has(key)) this.#byKey.set(key, []);
    this.#byKey.get(key)?.push(version);
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
