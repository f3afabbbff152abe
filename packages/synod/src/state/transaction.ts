/**
 * Lets a handler use ordinary assignments while the real state stays unchanged. The handler works on proxies that
 * remember what it writes. At the end the changes are either applied together or dropped, so a handler that throws
 * leaves no trace, not even in the order of keys.
 */
import { type Container, isContainer, type Key, type Keyed } from './container.js';
import { type DraftOwner, type Edit, type ReadListener, StateAccessError } from './draft-owner.js';
import { KeyedChanges, MapView, ObjectTraps, SetView, viewTraps } from './keyed-draft.js';
import { ListDraft } from './list-draft.js';

/** A container with its changes. */
interface Draft {
  readonly base: Container;
  readonly proxy: object;
  readonly changes: KeyedChanges | ListDraft;
}

/** Changes of one handler, or the view of one query. */
export class Transaction implements DraftOwner {
  readonly #drafts: Draft[] = [];
  /** The drafts, indexed by container. Built only when there are many. */
  #draftsByBase: Map<Container, Draft> | undefined;
  /** The handler's copies of dates and byte arrays, which cannot be wrapped in proxies. */
  #copies: Map<unknown, Date | Uint8Array> | undefined;
  readonly #isReadOnly: boolean;
  readonly #onRead: ReadListener | undefined;
  #isOpen = true;

  /** @param isReadOnly - Whether writing throws. Default `false`. */
  constructor(isReadOnly = false, onRead?: ReadListener) {
    this.#onRead = onRead;
    this.#isReadOnly = isReadOnly;
  }

  view(value: unknown, depth = 0): unknown {
    if (typeof value !== 'object' || value === null) return value;
    if (isContainer(value)) return (this.#find(value) ?? this.#draft(value, depth)).proxy;
    this.#copies ??= new Map();
    if (!this.#copies.has(value))
      this.#copies.set(value, value instanceof Date ? new Date(value) : new Uint8Array(value as Uint8Array));
    return this.#copies.get(value);
  }

  changedCopy(value: unknown): object | undefined {
    const copy = this.#copies?.get(value);
    if (copy === undefined) return undefined;
    const isSame =
      copy instanceof Date
        ? Object.is(Number(copy), Number(value))
        : Buffer.compare(copy, value as Uint8Array) === 0;
    return isSame ? undefined : copy;
  }

  checkReadable(container?: Container, key?: Key): void {
    if (container !== undefined) this.#onRead?.(container, key);
    if (this.#isOpen) return;
    throw new StateAccessError(
      'the state was used after its handler had returned: return what you need from the handler instead of keeping a reference',
    );
  }

  checkWritable(): void {
    this.checkReadable();
    if (this.#isReadOnly)
      throw new StateAccessError('a query changed the state: only commands and timers can change it');
  }

  /**
   * Ends the transaction and returns its changes, which the caller applies or drops.
   *
   * @throws PlainDataError when the handler wrote anything but plain data. Nothing has changed then.
   */
  settle(): readonly Edit[] {
    const edits: Edit[] = [];
    // Copying can create drafts of further containers. They are visited too, and have no changes.
    for (const { changes } of this.#drafts) if (changes.settle()) edits.push(changes);
    return edits;
  }

  /** Ends the transaction. If the handler kept a proxy, using that proxy now throws. */
  close(): void {
    this.#isOpen = false;
  }

  #find(value: Container): Draft | undefined {
    if (this.#draftsByBase !== undefined) return this.#draftsByBase.get(value);
    for (const draft of this.#drafts) if (draft.base === value) return draft;
    return undefined;
  }

  #draft(base: Container, depth: number): Draft {
    const draft = draftOf(base, this, depth + 1);
    if (Array.isArray(base)) this.checkReadable(base);
    this.#drafts.push(draft);
    if (this.#drafts.length === draftsListMax)
      this.#draftsByBase = new Map(this.#drafts.map((each) => [each.base, each]));
    else this.#draftsByBase?.set(base, draft);
    return draft;
  }
}

/** Number of drafts up to which a list is faster than a map. */
const draftsListMax = 8;

function draftOf(base: Container, owner: DraftOwner, depth: number): Draft {
  if (Array.isArray(base)) {
    const changes = new ListDraft(base, owner, depth);
    return { base, proxy: new Proxy(base, changes), changes };
  }
  const changes = new KeyedChanges(base, owner, depth);
  return { base, proxy: proxyOf(base, changes), changes };
}

function proxyOf(value: Keyed, changes: KeyedChanges): object {
  if (value instanceof Map) return viewTraps(value, new MapView(changes));
  if (value instanceof Set) return viewTraps(value, new SetView(changes));
  return new Proxy(value, new ObjectTraps(changes));
}
