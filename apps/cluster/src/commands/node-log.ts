/** The log of `synod node` and `synod etcd`. */

import * as fs from 'node:fs';
import { InvalidArgumentError } from '@synod/core';
import { printableLine } from '@synod/core/toolkit';
import { ownerOnly } from '@synod/storage-wal';
import {
  describeCauses,
  type FeedEvent,
  formatJson,
  formatText,
  isEnabled,
  type LogLevel,
  type LogThreshold,
  logLineOf,
} from '@synod/telemetry/internal';
import type { Flags } from '../config/flags.js';

import { printLine, printMessage } from './terminal.js';

/** Formats of a log line, by command. `synod etcd` uses formats similar to etcd's. */
const layouts: Record<Flags['program'], Record<'text' | 'json', typeof formatText>> = {
  node: { text: formatText, json: formatJson },
  etcd: {
    text: (_, { level, message }) =>
      `${new Date().toISOString()} ${level.charAt(0).toUpperCase()} | ${message}`,
    json: (_, { level, message }) => JSON.stringify({ level, ts: new Date().toISOString(), msg: message }),
  },
};

/** Writes lines to the configured outputs. */
export class NodeLog {
  /** The lowest level that is written. It can be changed while the node runs. */
  readonly threshold: LogThreshold;
  readonly #format: typeof formatText;
  readonly #outputs: readonly ((line: string) => void)[];

  /** @throws InvalidArgumentError when a file cannot be opened. */
  constructor({ program, settings: { verbose, logLevel, logFormat, logOutputs } }: Flags) {
    this.threshold = { level: verbose ? 'debug' : logLevel };
    this.#format =
      layouts[program][logFormat !== 'auto' ? logFormat : process.stdout.isTTY ? 'text' : 'json'];
    this.#outputs = logOutputs.map(openOutput);
  }

  /** Writes an event, if its level is enabled. */
  write(event: FeedEvent, line: ReturnType<typeof logLineOf> = logLineOf(event.event)): void {
    if (!isEnabled(line.level, this.threshold)) return;
    const text = printableLine(this.#format(event, line));
    for (const write of this.#outputs) write(text);
  }

  /** Writes a message of the command itself. */
  say(level: LogLevel, node: string, type: string, message: string): void {
    this.write({ node, timeMs: Date.now(), event: { type } }, { level, message });
  }
}

function openOutput(name: string): (line: string) => void {
  if (['default', 'stderr', 'systemd/journal'].includes(name)) return printMessage;
  if (name === 'stdout') return printLine;
  let descriptor: number;
  try {
    descriptor = fs.openSync(name, 'a', ownerOnly.file);
  } catch (error) {
    throw new InvalidArgumentError(`--log-outputs cannot be opened: ${describeCauses(error)}`);
  }
  return (line) => {
    try {
      fs.writeSync(descriptor, `${line}\n`);
    } catch {
      // Fall back to standard error, so that a full disk does not stop the node.
      printMessage(line);
    }
  };
}
