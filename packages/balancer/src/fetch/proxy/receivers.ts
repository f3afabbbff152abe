/** Both kinds of undici's handlers, which pass a response on in one form. `observeHandler` reports how it ended. */
import { addHeader, type HeaderRecord } from './answer.js';

/** Gets a response from undici. */
export interface Receiver {
  /** Is set when the request starts. */
  abort: ((reason: Error) => void) | undefined;
  /** Is set before the first chunk. */
  resumeReading: (() => void) | undefined;
  headReceived(status: number, statusText: string, headers: HeaderRecord): void;
  /** Returns `false` to get no more chunks until `resumeReading`. */
  chunkReceived(chunk: Uint8Array): boolean;
  failed(error: unknown): void;
}

type RawHeaders = readonly (Buffer | string | readonly (Buffer | string)[])[];

interface Controller {
  abort(reason: Error): void;
  pause(): void;
  resume(): void;
}

/** The handler for undici 6 and 7. */
export class LegacyReceiver {
  readonly #receiver: Receiver;

  constructor(receiver: Receiver) {
    this.#receiver = receiver;
  }

  onConnect(abort: (reason: Error) => void): void {
    this.#receiver.abort = abort;
  }

  onHeaders(status: number, raw: RawHeaders, resume: () => void, statusText = ''): boolean {
    const headers: HeaderRecord = {};
    for (let at = 0; at < raw.length; at += 2) {
      const name = textOf(raw[at]).toLowerCase();
      const value = raw[at + 1];
      if (Array.isArray(value)) for (const line of value) addHeader(headers, name, textOf(line));
      else addHeader(headers, name, textOf(value));
    }
    this.#receiver.resumeReading = resume;
    this.#receiver.headReceived(status, statusText, headers);
    return true;
  }

  onData(chunk: Uint8Array): boolean {
    return this.#receiver.chunkReceived(chunk);
  }

  onError(error: unknown): void {
    this.#receiver.failed(error);
  }
}

/** The handler for undici 8. */
export class CurrentReceiver {
  readonly #receiver: Receiver;

  constructor(receiver: Receiver) {
    this.#receiver = receiver;
  }

  onRequestStart(controller: Controller): void {
    this.#receiver.abort = (reason) => controller.abort(reason);
  }

  onResponseStart(controller: Controller, status: number, headers: HeaderRecord, statusText = ''): void {
    this.#receiver.resumeReading = () => controller.resume();
    this.#receiver.headReceived(status, statusText, headers);
  }

  onResponseData(controller: Controller, chunk: Uint8Array): void {
    if (!this.#receiver.chunkReceived(chunk)) controller.pause();
  }

  onResponseError(_: unknown, error: unknown): void {
    this.#receiver.failed(error);
  }
}

/** Latin-1 keeps each byte of a header as it is. */
function textOf(value: RawHeaders[number] | undefined): string {
  return typeof value === 'string' ? value : (value as Buffer).toString('latin1');
}
