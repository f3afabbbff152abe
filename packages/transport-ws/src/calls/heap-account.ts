/**
 * What calls need from a server's budget of heap. A decoded value can take 50 times its bytes, so a value from a client
 * is charged before it is decoded.
 */
import type { CallItem, Failure } from './exchange-items.js';

/** The heap of one client. */
export interface HeapAccount {
  /**
   * Charges a new call or stream and its input, or returns why it is refused.
   *
   * @param isBehind - Whether an earlier call of the connection waits. A later one must not take the heap that it needs.
   */
  chargeCall(item: CallItem, isBehind: boolean): CallCharge | Failure;
  /** Returns the charge for the current item of a stream. It is released at the latest when `owner` is collected. */
  chargeItems(method: string, owner: object): ItemCharge;
  /** Returns why a result, or the data of an error, must not be decoded. Nobody knows how long those are kept. */
  checkAnswer(method: string, payload: Uint8Array): Failure | undefined;
}

/** The heap of a call or stream that is being served. */
export interface CallCharge {
  /** Whether its input did not fit, and must stay encoded until {@link wait} has resolved. */
  readonly isWaiting: boolean;
  /** Resolves when the input is charged, or the call is aborted. */
  wait(call: { readonly aborted: boolean }): Promise<void>;
  release(): void;
  /** Releases the charge at the latest when `owner` has been collected as garbage. */
  releaseWith(owner: object): void;
}

/** The heap of the item that the loop over a stream holds. */
export interface ItemCharge {
  /** Charges an item. If it does not fit at once, a promise tells when it does, or why the stream must fail. */
  admit(payload: Uint8Array): Promise<Failure | undefined> | undefined;
  /** Releases the current item, or ends its wait. */
  release(): void;
}
