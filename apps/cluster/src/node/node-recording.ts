/**
 * Records the inputs of a node's engine in a file. Lines are buffered for at most a tenth of a second and then written
 * with one system call; written lines survive a crash of the process. Writes are synchronous, so a recording has no
 * gaps. When it reaches its size limit or the disk fails, the recording ends with an event and the node continues
 * without it.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { ConsensusEngine, EngineMessage, EngineStart, MessageCodec, NodeId } from '@synod/core';
import { EngineRecorder, type RecordedOptions } from '@synod/core/recording';
import { describeError } from '../exit-codes.js';

/** Location and maximum size of recordings. */
export interface RecordingPolicy {
  /** Directory of the recordings. Each start of a node creates a new file. */
  readonly directory: string;
  /** Maximum number of bytes per file. */
  readonly bytesMax: number;
}

/** Events about a recording. */
export type RecordingEvent =
  | { readonly type: 'recordingStarted'; readonly file: string; readonly run: number }
  | { readonly type: 'recordingStopped'; readonly file: string; readonly reason: string };

const chunkCharacters = 64 * 1024;
const flushMs = 100;

/** The recording of one node from one start to the next. */
export class NodeRecording<Message extends EngineMessage> {
  /** Path of the file. */
  readonly file: string;
  readonly #recorder: EngineRecorder<Message>;
  readonly #onEvent: (event: RecordingEvent) => void;
  readonly #timer: NodeJS.Timeout;
  #descriptor: number | undefined;
  #buffered = '';

  /**
   * @param node - The node.
   * @param codec - Message codec of its engine.
   * @param policy - Location and maximum size.
   * @param onEvent - Called when the recording starts and ends.
   * @throws Error of the file system when the file cannot be created.
   */
  constructor(
    node: NodeId,
    codec: MessageCodec<Message>,
    policy: RecordingPolicy,
    onEvent: (event: RecordingEvent) => void,
  ) {
    const { file, run, descriptor } = newFile(policy.directory, node);
    this.file = file;
    this.#descriptor = descriptor;
    this.#onEvent = onEvent;
    this.#recorder = new EngineRecorder({
      node,
      run,
      codec,
      nowUs: () => Math.round((performance.timeOrigin + performance.now()) * 1_000),
      write: (line) => this.#append(line),
      bytesMax: policy.bytesMax,
      onEnd: ({ type, reason }) => {
        if (type === 'full') this.#stop(reason);
      },
    });
    this.#timer = setInterval(() => this.#flush(), flushMs);
    this.#timer.unref();
    onEvent({ type: 'recordingStarted', file, run });
  }

  /**
   * Starts recording an engine that was just created.
   *
   * @param engine - The engine.
   * @param start - Its start state.
   * @param options - Its other options.
   * @returns The wrapped engine, to be used instead.
   */
  watch(
    engine: ConsensusEngine<Message>,
    start: EngineStart,
    options: RecordedOptions,
  ): ConsensusEngine<Message> {
    return this.#recorder.watch(engine, start, options);
  }

  /**
   * Ends the recording with the engine's fingerprint.
   *
   * @param reason - Why the recording ends.
   */
  close(reason: string): void {
    this.#recorder.end(reason);
    this.#stop(reason);
  }

  #append(line: string): void {
    if (this.#descriptor === undefined) return;
    this.#buffered += `${line}\n`;
    if (this.#buffered.length >= chunkCharacters) this.#flush();
  }

  #flush(): void {
    if (this.#descriptor === undefined || this.#buffered === '') return;
    const bytes = Buffer.from(this.#buffered);
    this.#buffered = '';
    try {
      for (let written = 0; written < bytes.length; )
        written += fs.writeSync(this.#descriptor, bytes, written);
    } catch (error) {
      this.#closeFile(describeError(error));
    }
  }

  #stop(reason: string): void {
    this.#flush();
    this.#closeFile(reason);
  }

  #closeFile(reason: string): void {
    if (this.#descriptor === undefined) return;
    clearInterval(this.#timer);
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    this.#buffered = '';
    try {
      fs.closeSync(descriptor);
    } finally {
      this.#onEvent({ type: 'recordingStopped', file: this.file, reason });
    }
  }
}

/** Creates a new file, so that no recording is overwritten: n1.1.jsonl, n1.2.jsonl and so on. */
function newFile(directory: string, node: NodeId) {
  fs.mkdirSync(directory, { recursive: true });
  const runs = fs.readdirSync(directory).map((name) => {
    const [, run = '0'] = name.startsWith(`${node}.`)
      ? (/^\.(\d+)\.jsonl$/.exec(name.slice(node.length)) ?? [])
      : [];
    return Number(run);
  });
  const run = Math.max(0, ...runs) + 1;
  const file = path.join(directory, `${node}.${run}.jsonl`);
  return { file, run, descriptor: fs.openSync(file, 'wx') };
}
