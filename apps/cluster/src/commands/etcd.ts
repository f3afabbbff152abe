/** `synod etcd`: runs one node with etcd's flags, and prints the log lines that scripts expect from etcd. */

import * as fs from 'node:fs';
import { InvalidArgumentError, isSynodError, SynodError } from '@synod/core';
import { isEnabled, type LogLevel, type LogThreshold, logLevels, logLineOf } from '@synod/telemetry/internal';
import { type EtcdFlags, readEtcdFlags } from '../config/etcd-flags.js';
import { dataDirectoryOf, readEtcdOptions, versionOf } from '../config/etcd-options.js';
import { helpText } from '../config/flag-table.js';
import { describeError } from '../exit-codes.js';
import type { RunningNode } from '../node/node-host.js';
import type { NodeOptions } from '../node/node-options.js';
import { version } from '../version.js';
import { runNode } from './run-node.js';
import { printLine } from './terminal.js';

/**
 * Runs the command until a signal arrives or the member is removed.
 *
 * @param args - The command line after `etcd`.
 */
export async function runEtcd(args: readonly string[]): Promise<void> {
  const flags = await readEtcdFlags(args, process.env);
  if (flags.has('help')) return printLine(helpText());
  if (flags.has('version')) return printLine(`etcd Version: ${versionOf(flags)}\nSynod Version: ${version}`);
  const { log, threshold } = openEtcdLog(flags);
  const data = dataDirectoryOf(flags);
  await runNode({
    data,
    threshold,
    log: ({ event }) => {
      const { level, message } = logLineOf(event);
      log(level, message);
    },
    readOptions: async () => {
      const options = await readEtcdOptions(flags);
      const { id, cluster } = options;
      const { engine } = options.settings;
      for (const note of flags.notes) log('warn', note);
      log(
        'info',
        `Synod ${version} starts member ${id} of cluster ${cluster} with ${engine}, data in ${data}`,
      );
      return options;
    },
    onStart: async (node, { cluster }) => {
      publish(node, cluster, flags, log);
      const corruption = node.host.opened().server.checked.catch((error: unknown) => {
        if (isSynodError(error) && error.code === 'STATE_DIVERGED') throw error;
      });
      await Promise.race([node.host.removed(), corruption.then(() => new Promise(() => {}))]);
      log('warn', 'the member has been permanently removed from the cluster');
    },
    lostDiskError: lostDirectory,
  });
}

function publish(node: RunningNode, cluster: string, flags: EtcdFlags, log: EtcdLog): void {
  log('info', `listening for peers on ${new URL(node.peerUrl).host}`);
  const [name, clientURLs] = [flags.text('name'), flags.list('advertise-client-urls')];
  const urls = clientURLs.length > 0 ? clientURLs : node.clientUrls;
  void node.host.publish(name, urls).then(() => {
    log('info', `enabled capabilities for version ${versionOf(flags).replace(/\.\d+$/, '')}`);
    log('info', `published {Name:${name} ClientURLs:[${urls.join(' ')}]} to cluster ${cluster}`);
    log('info', 'ready to serve client requests');
    for (const [scheme = '', address] of node.clientUrls.map((url) => url.split('://')))
      log('info', `serving ${scheme.endsWith('s') ? '' : 'insecure '}client requests on ${address}`);
  });
}

function lostDirectory({ id, data }: NodeOptions): SynodError {
  return new SynodError({
    code: 'INCARNATION_LOST',
    message:
      `member ${id} has already been bootstrapped with a directory other than ${data}, ` +
      `so its votes are lost: run "etcdctl member remove ${id}" and "etcdctl member ` +
      'add", then start it with --initial-cluster-state existing',
  });
}

/** Writes one line, if its level is enabled. */
type EtcdLog = (level: LogLevel, message: string) => void;

/**
 * Opens the log, with etcd's levels, outputs and two line formats. Its level can be changed through `threshold`.
 *
 * @throws InvalidArgumentError when a flag is invalid or a file cannot be opened.
 */
function openEtcdLog(flags: EtcdFlags): { readonly log: EtcdLog; readonly threshold: LogThreshold } {
  const lowest = flags.has('debug') ? 'debug' : flags.choice('log-level', [...logLevels, 'panic', 'fatal']);
  const threshold: LogThreshold = { level: logLevels.find((level) => level === lowest) ?? 'error' };
  const isZap = flags.choice('logger', ['capnslog', 'zap']) === 'zap';
  const isJson = flags.has('log-format') ? flags.choice('log-format', ['json', 'console']) === 'json' : isZap;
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
