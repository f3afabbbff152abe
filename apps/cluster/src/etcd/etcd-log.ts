/** The log of `synod etcd`, with etcd's levels, outputs and two line formats. */
import * as fs from 'node:fs';
import { InvalidArgumentError } from '@synod/core';
import { describeError } from '../exit-codes.js';
import { isEnabled, type LogLevel, type LogThreshold, logLevels } from '../log/log-level.js';
import type { EtcdFlags } from './etcd-flags.js';

/** Writes one line, if its level is enabled. */
export type EtcdLog = (level: LogLevel, message: string) => void;

/**
 * Opens the log. Its level can be changed through `threshold`.
 *
 * @throws InvalidArgumentError when a flag is invalid or a file cannot be opened.
 */
export function openEtcdLog(flags: EtcdFlags): { readonly log: EtcdLog; readonly threshold: LogThreshold } {
  const lowest = flags.has('debug') ? 'debug' : flags.choice('log-level', [...logLevels, 'panic', 'fatal']);
  const threshold: LogThreshold = { level: logLevels.find((level) => level === lowest) ?? 'error' };
  const isJson = flags.choice('logger', ['capnslog', 'zap']) === 'zap';
  const outputs = flags.list('log-outputs').map(openOutput);
  const log: EtcdLog = (level, msg) => {
    if (!isEnabled(level, threshold)) return;
    const ts = new Date().toISOString();
    const line = isJson
      ? JSON.stringify({ level, ts, msg })
      : `${ts} ${level.charAt(0).toUpperCase()} | ${msg}`;
    for (const write of outputs) write(`${line}\n`);
  };
  return { log, threshold };
}

function openOutput(name: string): (text: string) => void {
  if (['default', 'stderr', 'systemd/journal'].includes(name)) return (text) => process.stderr.write(text);
  if (name === 'stdout') return (text) => process.stdout.write(text);
  let descriptor: number;
  try {
    descriptor = fs.openSync(name, 'a');
  } catch (error) {
    throw new InvalidArgumentError(`--log-outputs cannot be opened: ${describeError(error)}`);
  }
  return (text) => {
    try {
      fs.writeSync(descriptor, text);
    } catch {
      // A full disk must not stop the member.
      process.stderr.write(text);
    }
  };
}
