/**
 * Divides an amount of memory among clients, so that no client can take what the others need. A client may hold half
 * as much as is still free, so one client gets a third of the memory, and two get a quarter each (Choudhury and Hahne,
 * "Dynamic queue length thresholds for shared-memory packet switches", 1998). A small share is always available.
 */
export class ClientShares<Client> {
  readonly #held = new Map<Client, number>();
  readonly #shareBytesMin: number;
  #freeBytes: number;

  /**
   * @param bytes - The memory to divide.
   * @param shareBytesMin - What each client may hold even when nothing is free.
   */
  constructor(bytes: number, shareBytesMin: number) {
    this.#freeBytes = bytes;
    this.#shareBytesMin = shareBytesMin;
  }

  /** Returns whether a client may add an item of this size. The last item may exceed the client's share. */
  fits(client: Client, bytes: number): boolean {
    return Math.max(this.#held.get(client) ?? 0, bytes) <= Math.max(this.#shareBytesMin, this.#freeBytes / 2);
  }

  /** Counts the bytes that a client takes, or returns if the number is negative. */
  add(client: Client, bytes: number): void {
    const held = (this.#held.get(client) ?? 0) + bytes;
    if (held === 0) this.#held.delete(client);
    else this.#held.set(client, held);
    this.#freeBytes -= bytes;
  }
}
