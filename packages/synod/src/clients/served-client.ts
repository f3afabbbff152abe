/** The connection of one client, as its node sees it: answers its calls and reads, and serves its watches. */

import { once } from 'node:events';
import { isSynodError, SynodError } from '@synod/core';
import { describeThrown, describeValue, parseInteger } from '@synod/core/toolkit';
import { systemScheduler } from '@synod/node/system';
import type { WebSocket } from 'ws';
import type { ClientShares } from '../machine/client-shares.js';
import { pageOf } from '../machine/event-log.js';
import { checkDecodedSize } from '../machine/input-size.js';
import { handlerOf } from '../machine/run-handler.js';
import { type Schemas, validateInput } from '../machine/validate-input.js';
import type { Progress } from '../node/query.js';
import { parseCallOptions, parseCursor, parseKey } from '../options.js';
import { noticeData } from '../state/built-ins.js';
import { decode, encode } from '../state/codec.js';
import {
  type CallMessage,
  type ClientMessage,
  callTimeoutMsMax,
  decodeMessage,
  earlierEpochCode,
  encodeMessage,
  type ReadMessage,
  type ServerMessage,
  type WatchMessage,
} from './client-messages.js';
import { inspectMessage } from './inspect-message.js';
import type { ServedNode } from './served-node.js';

/** What all clients of a node share. */
export interface Offer {
  readonly node: ServedNode;
  readonly commands: ReadonlySet<string>;
  readonly views: ReadonlySet<string>;
  /** Memory that one message may need once it is decoded, in bytes. */
  readonly messageBytesMax: number;
  /** Memory for open requests, and for their inputs. */
  readonly requests: ClientShares<ServedClient>;
  readonly inputs: ClientShares<ServedClient>;
  /** Memory for the watches that have an input or a position. */
  readonly watches: ClientShares<ServedClient>;
}

/** Maximum number of open calls, reads and subscriptions of one client. */
const openMax = 1000;
/** Memory that an unsent message, a received chunk and an open request need besides their content, in bytes. */
const messageBytes = 1024;
const chunkBytes = 256;
const requestBytes = 2048;
/** Error codes that a node returns while it shuts down. The client retries the call on another connection. */
const closingCodes: readonly string[] = ['CLOSED', 'OUTCOME_UNKNOWN'];
/** The read that answers a ping. Pings that arrive at about the same time share one message to the leader. */
const pingRead = { staleMs: 100, timeoutMs: 2000 };

/** One connected client. */
export class ServedClient {
  readonly #socket: WebSocket;
  readonly #offer: Offer;
  /** Open calls and subscriptions by number. */
  readonly #open = new Map<number, AbortController>();
  readonly #countBuffered: (bytes: number) => void;
  /** Calls are submitted in the order of their arrival, even if their validation is asynchronous. */
  readonly #calls = new Turns();
  /** Views are read one after the other, so that other clients get their turns. */
  readonly #reads = new Turns();
  /** So are the first values of watches, so that each is counted before the next is made. */
  readonly #watchStarts = new Turns();
  readonly #paces = { quick: { readyMs: 0 }, slow: { readyMs: 0 } };
  /** The progress of each open watch, by its number. */
  readonly #watches = new Map<number, Progress>();
  /** The token of the first call. A connection cannot get further shares of memory by changing it. */
  #token: string | undefined;
  /** The epoch that the client was last told. */
  #epoch = 0;
  #isAnsweringPing = false;
  #isAlive = true;
  #isClosed = false;
  /** Size of the responses that have not been written to the network yet, and of an incomplete request, in bytes. */
  bufferedBytes = 0;
  #incompleteBytes = 0;

  constructor(socket: WebSocket, offer: Offer, countBuffered: (bytes: number) => void) {
    this.#countBuffered = countBuffered;
    this.#socket = socket;
    this.#offer = offer;
    socket.on('message', (data) => this.#receive(data as Buffer));
    socket.on('ping', (data) => void this.#write(data.length, (done) => socket.pong(data, false, done)));
    socket.on('pong', () => {
      this.#isAlive = true;
    });
    // The socket closes itself after an error.
    socket.on('error', ({ code = '', message }: NodeJS.ErrnoException) => {
      if (code.startsWith('WS_'))
        offer.node.monitoring.count(/LENGTH/.test(code) ? 'TOO_LARGE' : 'MALFORMED_REQUEST', message);
    });
    socket.on('close', () => this.close());
  }

  /** Closes the connection if the last ping was not answered. */
  ping(): void {
    if (!this.#isAlive) return this.#socket.terminate();
    this.#isAlive = false;
    this.#socket.ping();
  }

  /** Counts received bytes until their message is complete. */
  countInput(length: number): void {
    this.#incompleteBytes += length + chunkBytes;
    this.#count(length + chunkBytes);
  }

  close(): void {
    this.#count(-this.bufferedBytes);
    this.#isClosed = true;
    this.#socket.terminate();
    for (const abort of this.#open.values()) abort.abort();
  }

  #receive(data: Buffer): void {
    this.#count(-this.#incompleteBytes);
    this.#incompleteBytes = 0;
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    let message: ClientMessage;
    let decodedBytes: number;
    try {
      const inspected = inspectMessage(data);
      decodedBytes = inspected.decodedBytes;
      if (decodedBytes > this.#offer.messageBytesMax)
        return void this.#fail(
          Number(decode(inspected.number)),
          tooLarge(decodedBytes, this.#offer.messageBytesMax),
        );
      message = decodeMessage<ClientMessage>(data);
    } catch {
      return this.#socket.close(1007, 'malformed message');
    }
    const [number, type] = message;
    if (type === 'end') return this.#open.get(number)?.abort();
    if (type === 'ping') return void this.#answerPing(number);
    if (type === 'epoch') return this.#checkEpoch(message[2]);
    if (this.#open.has(number) || !['call', 'read', 'watch'].includes(type))
      return this.#socket.close(1007, 'malformed message');
    const abort = new AbortController();
    this.#open.set(number, abort);
    this.#answer(message, decodedBytes, abort.signal)
      .catch((error: unknown) => this.#fail(number, error))
      .catch(() => undefined)
      .finally(() => this.#open.delete(number));
  }

  /** The requests that follow are not processed on a socket that is closing. */
  #checkEpoch(known: unknown): void {
    if (typeof known !== 'number') this.#socket.close(1007, 'malformed message');
    else if (this.#offer.node.reads.epoch < known) this.#socket.close(earlierEpochCode);
  }

  async #answerPing(number: number): Promise<void> {
    if (this.#isAnsweringPing) return;
    this.#isAnsweringPing = true;
    const { reads } = this.#offer.node;
    const isCurrent = await reads.read(() => true, pingRead).catch(() => false);
    this.#isAnsweringPing = false;
    const lags = [...this.#watches].map(([watch, progress]) => [watch, reads.lagOf(progress)] as const);
    await this.#send([number, 'value', isCurrent, new Map(lags)]);
  }

  async #answer(
    message: CallMessage | ReadMessage | WatchMessage,
    decodedBytes: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { commands, views, inputs, requests } = this.#offer;
    const [, type, name, input] = message;
    if (type === 'call' && !commands.has(name)) throw notOffered('command', name, commands);
    if (type !== 'call' && !views.has(name)) throw notOffered('view', name, views);
    const bytes = Math.max(decodedBytes, checkDecodedSize(name, input));
    if (this.#open.size > openMax || !inputs.fits(this, bytes) || !requests.fits(this, requestBytes))
      throw overloaded;
    inputs.add(this, bytes);
    requests.add(this, requestBytes);
    try {
      if (type === 'call') await this.#call(message, signal);
      else if (type === 'read') await this.#read(message, signal);
      else await this.#watch(message, signal);
    } finally {
      inputs.add(this, -bytes);
      requests.add(this, -requestBytes);
    }
  }

  async #call(message: CallMessage, signal: AbortSignal): Promise<void> {
    const [number, , name, given, key, givenTimeoutMs, ...session] = message;
    const [token = crypto.randomUUID(), lowest = 1, isResent] = session;
    const { machine, calls } = this.#offer.node;
    const { timeoutMs } = parseCallOptions({ key, timeoutMs: givenTimeoutMs }, callTimeoutMsMax);
    this.#token ??= parseKey(token);
    const client = {
      token: this.#token,
      number: parseInteger(number, 'the number of the call', 1),
      lowest: parseInteger(lowest, 'the number of the oldest call', 1, number),
      isResent: isResent === true,
    };
    // Validation is awaited here and not by the node, where it would hold up the calls of other clients.
    const valid = validInput(machine.schemas, name, given, signal);
    valid.catch(() => undefined);
    const { result } = await this.#calls.take(async () => ({
      result: calls.call({ name, input: await valid, key, client }, timeoutMs, signal),
    }));
    await this.#send([number, 'value', await result]);
  }

  async #read([number, , name, given, staleMs, timeoutMs]: ReadMessage, signal: AbortSignal): Promise<void> {
    const { reads } = this.#offer.node;
    const { view } = await this.#bind(name, given, signal);
    // Wait until the state is fresh enough. Any later state is too.
    await reads.read(() => undefined, { staleMs, timeoutMs, signal });
    await this.#reads.take(async () => {
      const options = { staleMs: Number.POSITIVE_INFINITY, signal };
      await this.#send([number, 'value', await reads.read(view, options)]);
      await systemScheduler.wait();
    });
  }

  async #watch([number, , name, given, from, epoch]: WatchMessage, signal: AbortSignal): Promise<void> {
    const { reads } = this.#offer.node;
    const { view, input } = await this.#bind(name, given, signal);
    const cursor = from === undefined ? undefined : parseCursor({ from, epoch });
    const select = cursor === undefined ? view : (state: never) => pageOf(view(state), cursor, reads.epoch);
    const id = Buffer.from(encode([name, input, cursor])).toString('latin1');
    const progress = { paces: this.#paces, behindMs: Number.NEGATIVE_INFINITY };
    this.#watches.set(number, progress);
    const values = reads.watchView(id, select, progress, signal);
    // All clients share one query of a view without an input. Of the others, a client can create any number.
    const isShared = input === undefined && from === undefined;
    const { watches } = this.#offer;
    let heldBytes = 0;
    try {
      let next = await (isShared ? values.next() : this.#watchStarts.take(() => values.next()));
      // The next value is read only after this one was written to the network, so a slow client skips values.
      for (; next.done !== true; next = await values.next()) {
        const { value } = next.value;
        const bytes = isShared ? 0 : next.value.bytes;
        if (bytes > heldBytes && !watches.fits(this, bytes)) throw overloaded;
        watches.add(this, bytes - heldBytes);
        heldBytes = bytes;
        await this.#send([number, 'value', value]);
        if (from !== undefined && Array.isArray(value) && value.length > 0) return;
      }
    } finally {
      this.#watches.delete(number);
      watches.add(this, -heldBytes);
      await values.return(undefined);
    }
  }

  /** Binds a view to its validated input. */
  async #bind(name: string, given: unknown, signal: AbortSignal) {
    const { views, viewSchemas } = this.#offer.node.machine;
    const input = await validInput(viewSchemas, name, given, signal);
    return { input, view: (state: never) => handlerOf(views, name)?.(state, noticeData(input)) };
  }

  async #fail(number: number, error: unknown): Promise<void> {
    if (isSynodError(error) && closingCodes.includes(error.code)) return this.#socket.close(1012);
    const { code, message, effect, retryable } = isSynodError(error)
      ? error
      : new SynodError({ code: 'FAILED', message: describeThrown(error) });
    // The calls and reads count their own errors.
    if (error === overloaded || /^(NOT_OFFERED|TOO_LARGE|INVALID_ARGUMENT)$/.test(code))
      this.#offer.node.monitoring.count(code, message);
    await this.#send([number, 'error', code, message, effect === 'unknown', retryable]);
  }

  async #send(message: ServerMessage): Promise<void> {
    if (this.#isClosed) return;
    const { epoch } = this.#offer.node.reads;
    if (epoch !== this.#epoch) {
      this.#epoch = epoch;
      void this.#send([0, 'epoch', epoch]);
    }
    const bytes = encodeMessage(message);
    await this.#write(bytes.length, (done) => this.#socket.send(bytes, done));
  }

  /** Resolves when a frame has been written to the network, or the connection is lost. */
  async #write(length: number, write: (done: () => void) => void): Promise<void> {
    this.#count(length + messageBytes);
    await new Promise<void>(write);
    this.#count(-length - messageBytes);
  }

  #count(bytes: number): void {
    if (this.#isClosed) return;
    this.bufferedBytes += bytes;
    this.#countBuffered(bytes);
  }
}

/** Runs asynchronous tasks one after the other. */
class Turns {
  #last: Promise<unknown> = Promise.resolve();

  take<Value>(task: () => Promise<Value>): Promise<Value> {
    const done = this.#last.then(task);
    const ignore = () => undefined;
    this.#last = done.then(ignore, ignore);
    return done;
  }
}

/** Validates an input. If the request is aborted, an asynchronous schema is not awaited any longer. */
async function validInput(
  schemas: Schemas,
  name: string,
  given: unknown,
  signal: AbortSignal,
): Promise<unknown> {
  const valid = validateInput(schemas, name, given);
  if (!(valid instanceof Promise)) return valid;
  return await Promise.race([valid, once(signal, 'abort').then(() => signal.throwIfAborted())]);
}

const overloaded = new SynodError({
  code: 'OVERLOADED',
  message: `this client has ${openMax} open requests, or they exceed its share of the node's memory: wait for answers, or end watches`,
  retryable: true,
});

function tooLarge(bytes: number, bytesMax: number): SynodError {
  const message = `the input would need about ${bytes} bytes of memory, but this node allows ${bytesMax}: split it into smaller calls, or give the node more memory`;
  return new SynodError({ code: 'TOO_LARGE', message });
}

function notOffered(what: string, name: string, offered: ReadonlySet<string>): SynodError {
  const names = [...offered].join(', ') || 'none';
  const message = `the ${what} ${describeValue(name)} is not offered to clients: clients may use ${names}`;
  return new SynodError({ code: 'NOT_OFFERED', message });
}
