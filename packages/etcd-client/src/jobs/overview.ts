/** Reads the locks, schedules and shares from the keys of a store, for the command `synod jobs` and the dashboard. */
import { shorten } from '@synod/core/toolkit';
import { isLockKey, type Stored } from '../keys/ranges.js';
import { decodeContender } from '../recipes/contenders.js';
import { type Contender, type Jobs, type JobTable, jobTables, type ShareDocument } from './job-tables.js';
import { type Run, recordFormat, scheduleKeys, showingLosses } from './schedule-record.js';
import { decodeListing, sharePrefix } from './share.js';

/** Response to `GET /v1/jobs`. */
export interface JobsDocument extends Jobs {
  /** The locks, schedules and shares, formatted as tables of text. */
  readonly tables: readonly JobTable[];
  /** Whether there were too many keys to read them all. */
  readonly more: boolean;
}

/** The keys of one share: the members by their leases, and the lease of each part. */
interface ShareKeys {
  readonly members: Map<bigint, ReturnType<typeof decodeListing>>;
  readonly owners: Map<string, bigint>;
}

/**
 * Builds a `JobsDocument` from the keys passed to `add`. A schedule has one key for its record and one for each active
 * run. Add these keys in ascending order, which puts the runs before the records that refer to them.
 */
export class JobOverview {
  readonly #locks = new Map<string, Contender[]>();
  readonly #schedules: JobsDocument['schedules'][number][] = [];
  readonly #shares = new Map<string, ShareKeys>();
  readonly #runKeys = new Set<string>();
  readonly #firstRevision: number;

  /** @param firstRevision - The store's revision when reading began. Omit it if all keys are read at one revision. */
  constructor(firstRevision = Infinity) {
    this.#firstRevision = firstRevision;
  }

  /** Adds a key. Ignores it unless it belongs to a lock, a schedule or a share. */
  add(kv: Stored): void {
    const key = Buffer.from(kv.key).toString();
    try {
      if (key.startsWith(scheduleKeys.record)) this.#addSchedule(key.slice(scheduleKeys.record.length), kv);
      else if (key.startsWith(scheduleKeys.run)) this.#runKeys.add(key);
      else if (key.startsWith(sharePrefix)) this.#addToShare(key.slice(sharePrefix.length), kv);
      else if (isLockKey(kv) && !key.startsWith(scheduleKeys.all))
        this.#addToLock(key.slice(0, key.lastIndexOf('/')), kv);
    } catch {
      // Skip a key that cannot be decoded: another program must have written it.
    }
  }

  document(more: boolean): JobsDocument {
    const locks = Array.from(this.#locks, ([name, all]) => ({
      name,
      contenders: all.sort((left, right) => left.token - right.token),
    }));
    const jobs = { locks, schedules: this.#schedules, shares: Array.from(this.#shares, shareDocumentOf) };
    return { ...jobs, tables: jobTables(jobs, Date.now()), more };
  }

  #addSchedule(name: string, { value, modRevision }: Stored): void {
    const record = recordFormat.decode(value);
    // A run without a key has expired, unless the record changed after reading began. In that case, the run may have
    // started after the keys of runs were read.
    const hasExpired = ({ id }: Run) =>
      modRevision <= this.#firstRevision && !this.#runKeys.has(scheduleKeys.run + id);
    if (!record.isRemoved) this.#schedules.push({ ...showingLosses(record, hasExpired), name });
  }

  #addToLock(name: string, kv: Stored): void {
    const contenders = this.#locks.get(name) ?? [];
    contenders.push(contenderOf(kv));
    this.#locks.set(name, contenders);
  }

  #addToShare(key: string, { value, lease }: Stored): void {
    const [encoded = '', kind, ...part] = key.split('/');
    const name = decodeURIComponent(encoded);
    const share: ShareKeys = this.#shares.get(name) ?? { members: new Map(), owners: new Map() };
    if (kind === 'members') share.members.set(lease, decodeListing(value));
    else share.owners.set(part.join('/'), lease);
    this.#shares.set(name, share);
  }
}

/** Describes the owner of a lock's key. */
export function contenderOf({ value, lease, createRevision: token }: Stored): Contender {
  // The value can be large. Its first 512 bytes hold more text than is shown.
  const who = shorten(decodeContender(value.subarray(0, 512)).text, 100);
  return { who: who || `lease ${lease.toString(16)}`, token };
}

function shareDocumentOf([name, { members, owners }]: [string, ShareKeys]): ShareDocument {
  const owned = new Map([...members.keys(), ...owners.values()].map((lease) => [lease, [] as string[]]));
  for (const [part, lease] of owners) owned.get(lease)?.push(part);
  const listed = new Set([...members.values()].flatMap(({ parts }) => [...parts]));
  return {
    name,
    members: Array.from(owned, ([lease, parts]) => ({
      process: members.get(lease)?.process ?? 'a process that is closing',
      parts,
    })),
    unowned: [...listed].filter((part) => !owners.has(part)),
  };
}
