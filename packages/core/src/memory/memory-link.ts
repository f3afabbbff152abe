/** The connection between two memory transports: both sides send a hello message, and payloads then arrive in order. */
import type { Defer } from '../clock.js';
import type { GroupId, NodeId } from '../ids.js';
import type { HelloRefusal, Lane } from '../transport.js';
import type { MemoryTransport, StartedTransport } from './memory-transport.js';

/** A payload in flight. */
export interface MemoryPayload {
  readonly group: GroupId;
  readonly bytes: Uint8Array;
}

interface Queued {
  readonly payload: MemoryPayload;
  readonly settle: (delivered: boolean) => void;
}

/** Payloads in flight to one of the two transports. */
class Inbox {
  readonly protocol: Queued[] = [];
  readonly snapshot: Queued[] = [];
  readonly bytes = { protocol: 0, snapshot: 0 };
  isScheduled = false;

  takeAll(): Queued[] {
    this.bytes.protocol = 0;
    this.bytes.snapshot = 0;
    return [...this.protocol.splice(0), ...this.snapshot.splice(0)];
  }
}

/** Connects two transports. After a restart a node has a new transport, and so a new link. */
export class MemoryLink {
  readonly left: MemoryTransport;
  readonly right: MemoryTransport;
  readonly #defer: Defer;
  readonly #toLeft = new Inbox();
  readonly #toRight = new Inbox();
  #state: 'down' | 'opening' | 'up' = 'down';
  /** Number of the current connection attempt. Callbacks of earlier attempts see that it has changed and do nothing. */
  #attempt = 0;
  /** Settles when no call of `admit` is pending: the contract says that calls for one peer must not overlap. */
  #admissions: Promise<unknown> = Promise.resolve();

  constructor(left: MemoryTransport, right: MemoryTransport, defer: Defer) {
    this.left = left;
    this.right = right;
    this.#defer = defer;
  }

  /** Whether both sides have accepted each other and the link was not cut since. */
  get isUp(): boolean {
    return this.#state === 'up';
  }

  /** Exchanges hellos, unless the link is up or being established. */
  connect(): void {
    if (this.#state !== 'down' || this.left.open === undefined || this.right.open === undefined) return;
    this.#state = 'opening';
    const attempt = ++this.#attempt;
    const earlier = this.#admissions;
    this.#defer(() => {
      void earlier.then(() => this.#sendHello(attempt));
    });
  }

  /** Cuts the link and drops all payloads in flight. Notifies the transports that are still open. */
  disconnect(reason: string): void {
    const wasUp = this.#state === 'up';
    this.#state = 'down';
    this.#attempt++;
    for (const inbox of [this.#toLeft, this.#toRight]) {
      for (const { settle } of inbox.takeAll()) settle(false);
    }
    if (!wasUp) return;
    this.#defer(() => {
      this.left.open?.handler.onPeerDown(this.right.local, reason);
      this.right.open?.handler.onPeerDown(this.left.local, reason);
    });
  }

  /** Returns the number of bytes in flight to one node in one lane. */
  waitingBytes(to: NodeId, lane: Lane): number {
    return this.#inbox(to).bytes[lane];
  }

  /** Sends a payload. The argument passed to `settle` tells whether the payload was delivered. */
  send(to: NodeId, payload: MemoryPayload, lane: Lane, settle: (delivered: boolean) => void): void {
    const inbox = this.#inbox(to);
    inbox[lane].push({ payload, settle });
    inbox.bytes[lane] += payload.bytes.length;
    if (inbox.isScheduled) return;
    inbox.isScheduled = true;
    this.#defer(() => {
      inbox.isScheduled = false;
      this.#deliver(inbox);
    });
  }

  #inbox(to: NodeId): Inbox {
    return to === this.left.local ? this.#toLeft : this.#toRight;
  }

  #deliver(inbox: Inbox): void {
    const [receiver, sender] = inbox === this.#toLeft ? [this.left, this.right] : [this.right, this.left];
    for (const { payload, settle } of inbox.takeAll()) {
      const handler = this.#state === 'up' ? receiver.open?.handler : undefined;
      settle(handler !== undefined);
      handler?.onPayload(sender.local, payload.group, payload.bytes);
    }
  }

  #sendHello(attempt: number): void {
    const { left, right } = this;
    const [atLeft, atRight] = [left.open, right.open];
    if (attempt !== this.#attempt || atLeft === undefined || atRight === undefined) return;
    const answers = Promise.all([
      atLeft.handler.admit({ id: right.local, incarnation: atRight.incarnation }),
      atRight.handler.admit({ id: left.local, incarnation: atLeft.incarnation }),
    ]);
    this.#admissions = answers.catch(() => undefined);
    void answers.then(
      ([byLeft, byRight]) => {
        if (attempt === this.#attempt) this.#answered(atLeft, byLeft, atRight, byRight);
      },
      () => {
        // An `admit` handler failed, and the failure was already reported. As after a refusal, the connection is
        // retried when a transport starts or the network heals.
        if (attempt === this.#attempt) this.#state = 'down';
      },
    );
  }

  #answered(
    atLeft: StartedTransport,
    byLeft: HelloRefusal | undefined,
    atRight: StartedTransport,
    byRight: HelloRefusal | undefined,
  ): void {
    const accepted = byLeft === undefined && byRight === undefined;
    this.#state = accepted ? 'up' : 'down';
    if (byLeft !== undefined) atRight.handler.onRefused(this.left.local, byLeft);
    if (byRight !== undefined) atLeft.handler.onRefused(this.right.local, byRight);
    if (!accepted) return;
    atLeft.handler.onPeerUp(this.right.local);
    // The first handler may have closed the link during the call.
    if (this.#state === 'up') atRight.handler.onPeerUp(this.left.local);
  }
}
