/** Validates a backup while it arrives in pieces of any size, and passes on only data that was validated. */
import { isSynodError } from '@synod/core';
import { crc32c, type FrameDamage, openFrame } from '@synod/integrity';
import {
  BackupDamagedError,
  type BackupHeader,
  type BackupTrailer,
  backupFrameBytesMax,
  backupSalt,
  chunkType,
  decodeBackupHeader,
  decodeBackupTrailer,
  trailerType,
} from './backup-format.js';

/** Receives the contents of a backup. */
export interface BackupListener {
  /** Called with the header. */
  header?(header: BackupHeader): void;
  /**
   * Called with the next bytes of the store's snapshot.
   *
   * @param bytes - A view that is valid only during the call.
   */
  chunk?(bytes: Uint8Array): void;
}

/** Summary of a complete backup. */
export interface BackupSummary {
  /** The header. */
  readonly header: BackupHeader;
  /** The trailer. */
  readonly trailer: BackupTrailer;
  /** Length of the backup in bytes. */
  readonly fileBytes: number;
}

const damageDescriptions: Readonly<Record<FrameDamage, string>> = {
  magic: 'there is no valid frame',
  header: 'the frame header does not match its checksum, or the frame is at the wrong position',
  version: 'the frame has an unknown version',
  checksum: 'the frame uses an unsupported checksum algorithm',
  tooLarge: `the frame is longer than the maximum of ${backupFrameBytesMax} bytes`,
  payload: 'the frame does not match its checksum',
};

/** Decodes the bytes of a backup in order. After the first error, every further call fails. */
export class BackupReader {
  readonly #listener: BackupListener;
  #pending: Uint8Array = new Uint8Array(0);
  #offset = 0;
  #headerFrame: Uint8Array | undefined;
  #header: BackupHeader | undefined;
  #trailer: BackupTrailer | undefined;
  #chunks = 0;
  #bytes = 0;
  #checksum = 0;
  #failure: Error | undefined;

  /** @param listener - Receives the validated contents. */
  constructor(listener: BackupListener = {}) {
    this.#listener = listener;
  }

  /**
   * Decodes the next bytes. The buffer can be reused afterwards.
   *
   * @param bytes - Any number of bytes.
   * @throws {@link BackupDamagedError} when they are not valid at this position.
   */
  write(bytes: Uint8Array): void {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      this.#pending = this.#pending.length === 0 ? bytes : joined(this.#pending, bytes);
      while (this.#takeFrame());
      // The remaining bytes are the beginning of a frame. They are copied because the caller may reuse its buffer.
      // `slice` is not used, because on a Node.js buffer it returns a view.
      this.#pending = new Uint8Array(this.#pending);
    } catch (error) {
      this.#failure = error instanceof Error ? error : new Error(String(error));
      throw error;
    }
  }

  /**
   * Ends the backup after all bytes were written.
   *
   * @throws {@link BackupDamagedError} when the backup is truncated.
   */
  finish(): BackupSummary {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#header === undefined || this.#trailer === undefined)
      throw new BackupDamagedError(this.#offset, `it is truncated after ${this.#fileBytes} bytes`);
    return { header: this.#header, trailer: this.#trailer, fileBytes: this.#offset };
  }

  get #fileBytes(): number {
    return this.#offset + this.#pending.length;
  }

  #takeFrame(): boolean {
    if (this.#pending.length === 0) return false;
    if (this.#trailer !== undefined)
      throw new BackupDamagedError(this.#offset, 'bytes follow the end of the backup');
    const opened = this.#openFrame();
    if (opened.type === 'incomplete') return false;
    if (opened.type === 'damaged')
      throw new BackupDamagedError(this.#offset, damageDescriptions[opened.reason]);
    try {
      this.#take(opened.payload, opened.end);
    } catch (error) {
      if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
      throw new BackupDamagedError(this.#offset, error.message);
    }
    this.#pending = this.#pending.subarray(opened.end);
    this.#offset += opened.end;
    return true;
  }

  /** Opens the next frame as a chunk or as the trailer. Each of the two has its own salt. */
  #openFrame(): ReturnType<typeof openFrame> {
    const frameBytesMax = backupFrameBytesMax;
    const header = this.#headerFrame;
    if (header === undefined) return openFrame(this.#pending, 0, { frameBytesMax });
    const asChunk = { frameBytesMax, salt: backupSalt(header, this.#chunks, chunkType) };
    const opened = openFrame(this.#pending, 0, asChunk);
    if (opened.type !== 'damaged' || opened.reason !== 'header') return opened;
    const asTrailer = { frameBytesMax, salt: backupSalt(header, this.#chunks, trailerType) };
    return openFrame(this.#pending, 0, asTrailer);
  }

  #take(payload: Uint8Array, frameBytes: number): void {
    if (this.#headerFrame === undefined) {
      this.#header = decodeBackupHeader(payload);
      this.#headerFrame = new Uint8Array(this.#pending.subarray(0, frameBytes));
      this.#listener.header?.(this.#header);
    } else if (payload[0] === chunkType) this.#takeChunk(payload.subarray(1));
    else this.#takeTrailer(payload);
  }

  #takeChunk(chunk: Uint8Array): void {
    this.#chunks++;
    this.#bytes += chunk.length;
    this.#checksum = crc32c(chunk, this.#checksum);
    this.#listener.chunk?.(chunk);
  }

  #takeTrailer(payload: Uint8Array): void {
    const trailer = decodeBackupTrailer(payload);
    const { chunks, bytes, checksum } = trailer;
    if (chunks !== this.#chunks || bytes !== this.#bytes || checksum !== this.#checksum)
      throw new BackupDamagedError(
        this.#offset,
        `${this.#chunks} chunks with ${this.#bytes} bytes and checksum ${this.#checksum} precede the ` +
          `trailer, but the trailer records ${chunks} chunks, ${bytes} bytes and checksum ${checksum}`,
      );
    this.#trailer = trailer;
  }
}

function joined(before: Uint8Array, after: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(before.length + after.length);
  bytes.set(before);
  bytes.set(after, before.length);
  return bytes;
}
