/** Where the memory of outgoing messages comes from. */

/** Provides the memory of outgoing messages. */
export interface MessageMemory {
  /** Returns memory for a message. It may contain earlier messages, so send only bytes that you have written. */
  allocate(length: number): Uint8Array;
  /** Takes back the whole buffer of a message. Nothing else may use that buffer any more, including the socket. */
  release?(message: Uint8Array): void;
}

/** Memory for a message of at most this length is too cheap to be worth reusing. */
export const shortBytesMax = 64 * 1024;

/** Memory for sockets that may still use a message after they have accepted it. */
export const freshMemory: MessageMemory = { allocate: (length) => new Uint8Array(length) };
