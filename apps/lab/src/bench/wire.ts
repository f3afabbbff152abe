/** Common interface of the measured transports: one side listens, the other connects, and both send messages. */

/** One end of a connection. */
export interface Wire {
  /**
   * Sends a message.
   *
   * @param message - The bytes. They are not changed later.
   * @returns Whether there is room for more. If not, await {@link room}.
   */
  send(message: Uint8Array): boolean;
  /** Resolves when there is room. */
  room(): Promise<void>;
}

/** Called with each received message and its connection. */
export type OnMessage = (message: Uint8Array, wire: Wire) => void;

/** A transport to measure. */
export interface WireKind {
  /** Listens on a free port of the loopback interface and returns the port number. */
  listen(onMessage: OnMessage): Promise<number>;
  /** Connects to a port of the loopback interface. */
  dial(port: number, onMessage: OnMessage): Promise<Wire>;
}

/** Number of bytes buffered in a socket above which the sender waits. The same for all transports. */
export const socketBytesMax = 1024 * 1024;
