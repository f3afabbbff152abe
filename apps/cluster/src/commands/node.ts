/** `synod node` and `synod etcd`: run one node in this process, in the foreground. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isSynodError } from '@synod/core';
import { withAdvice } from '@synod/node/internal';
import { describeCauses } from '@synod/telemetry/internal';
import { type Flags, type NodeCommand, readFlags } from '../config/flags.js';
import { lostDiskError } from '../config/lost-disk.js';
import { directoryOf, readNodeOptions } from '../config/read-node-options.js';

import type { NodeReport } from '../local/node-process.js';
import { type RunningNode, startNode } from '../node/node-host.js';
import type { NodeOptions } from '../node/node-options.js';
import { version } from '../version.js';
import { NodeLog } from './node-log.js';
import { shutdownRequested } from './shutdown-signal.js';
import { printLines } from './terminal.js';

/**
 * Maximum time for closing a node, in milliseconds. After this time, the process exits anyway; acknowledged data is
 * already durable.
 */
const closeTimeoutMs = 4_000;

/**
 * Runs the command until a signal arrives or the member is removed.
 *
 * @param args - The command line after the command.
 * @throws The error with which the node failed.
 */
export async function runNodeCommand(program: NodeCommand, args: readonly string[]): Promise<void> {
  const flags = await readFlags(program, args, process.env);
  if (flags.request === 'help')
    return printLines((await import('../config/help.js')).helpText(program).split('\n'));
  if (flags.request === 'version')
    return printLines([`etcd Version: ${flags.settings.reportedVersion}`, `Synod Version: ${version}`]);
  // A programming error ends the process with a stack trace. The reason is also sent to the parent process.
  process.once('uncaughtExceptionMonitor', (error) =>
    report({ type: 'failed', message: error.stack ?? String(error) }),
  );
  await runNode(flags, new NodeLog(flags)).catch((thrown: unknown) => {
    const error = withAdvice(thrown, { program, directory: directoryOf(flags) });
    report({ type: 'failed', message: describeCauses(error) });
    throw error;
  });
}

/** Starts a node, waits for a shutdown request, and then drains and closes the node. */
async function runNode(flags: Flags, log: NodeLog): Promise<void> {
  // Joining and opening a long log take time, and interrupting them is as safe as a crash. So a shutdown request does
  // not wait for the startup to finish.
  const requested = shutdownRequested();
  const options = await Promise.race([readNodeOptions(flags), requested]);
  if (options === undefined) return;
  for (const note of flags.notes) log.say('warn', options.id, 'configuration', note);
  let node: RunningNode | undefined;
  try {
    node = (await Promise.race([startNode(options, log.threshold), requested])) ?? undefined;
    if (node === undefined) return;
    node.events.follow((event) => log.write(event));
    report({ type: 'listening' });
    const { failed } = node.host.opened().node;
    await Promise.race([serve(node, options, flags, log), requested, failed]);
    await Promise.race([node.host.drain(), failed]);
  } catch (error) {
    throw isSynodError(error) && error.code === 'INCARNATION_LOST'
      ? lostDiskError(flags, options, error)
      : error;
  } finally {
    await Promise.race([node?.host.close(), sleep(closeTimeoutMs)]);
  }
  log.write({ node: options.id, timeMs: Date.now(), event: { type: 'stopped' } });
}

/**
 * Logs that the node has started, and waits. Rejects if the startup check finds that its state has diverged. For an
 * etcd-style member (run by `synod etcd`, or without `--id`), resolves when it is removed from the cluster. For other
 * nodes, never resolves.
 */
async function serve(node: RunningNode, options: NodeOptions, flags: Flags, log: NodeLog): Promise<void> {
  const { id, cluster, data, settings } = options;
  const say = (message: string) => log.say('info', id, 'started', message);
  const never = new Promise<never>(() => {});
  const corruption = node.host.opened().server.checked.then(
    () => never,
    (error: unknown) =>
      isSynodError(error) && error.code === 'STATE_DIVERGED' ? Promise.reject(error) : never,
  );
  if (flags.program === 'node')
    say(
      `node ${id} of ${cluster}: clients at ${node.clientUrls[0]}, peers at ${node.peerUrl}, data in ${data}`,
    );
  else
    say(
      `Synod ${version} starts member ${id} of cluster ${cluster} with ${settings.engine}, data in ${data}`,
    );
  if (flags.program === 'node' && options.names === undefined) {
    // The setting `keepsHistory` takes effect only when `server.ready()` is called. Etcd-style members call it through
    // `host.publish` below. This node returns before that, so it makes the call here.
    const warn = (error: unknown) => log.say('warn', id, 'keepsHistoryFailed', describeCauses(error));
    if (settings.keepsHistory) node.host.opened().server.ready().catch(warn);
    return await corruption;
  }
  // Scripts and etcd's own tests wait for these lines.
  say(`listening for peers on ${new URL(node.peerUrl).host}`);
  const { advertiseClientUrls } = flags.settings;
  const name = flags.settings.id ?? flags.settings.name ?? id;
  const urls = advertiseClientUrls.length > 0 ? advertiseClientUrls : node.clientUrls;
  void node.host.publish(name, urls).then(() => {
    say(`enabled capabilities for version ${settings.reportedVersion.replace(/\.\d+$/, '')}`);
    say(`published {Name:${name} ClientURLs:[${urls.join(' ')}]} to cluster ${cluster}`);
    say('ready to serve client requests');
    for (const [scheme = '', address] of node.clientUrls.map((url) => url.split('://')))
      say(`serving ${scheme.endsWith('s') ? '' : 'insecure '}client requests on ${address}`);
  });
  await Promise.race([node.host.removed(), corruption]);
  log.say('warn', id, 'removed', 'the member has been permanently removed from the cluster');
}

function report(message: NodeReport): void {
  if (process.connected) process.send?.(message);
}
