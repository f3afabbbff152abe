/** Runs a node in this process until it is asked to stop. `synod node` and `synod etcd` both do so with this file. */
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { isSynodError, type SynodError } from '@synod/core';
import type { FeedEvent, LogThreshold } from '@synod/telemetry/internal';
import { withDataOption } from '../node/directory-owner.js';
import { type RunningNode, startNode } from '../node/node-host.js';
import type { NodeOptions } from '../node/node-options.js';
import { shutdownRequested } from './shutdown-signal.js';

/** What a command adds: its flags, and the format of its output. */
interface NodeCommand {
  /** Data directory, for error messages. */
  readonly data: string;
  readonly threshold: LogThreshold;
  readOptions(): Promise<NodeOptions>;
  log(event: FeedEvent): void;
  /** Called when the node listens. If it returns a promise, the node shuts down when that resolves. */
  onStart(node: RunningNode, options: NodeOptions): Promise<void> | undefined;
  /** Returns the error that tells how to replace this node after its disk was lost. */
  lostDiskError(options: NodeOptions, cause: unknown): SynodError;
}

/**
 * Maximum time for closing a node, in milliseconds. After this time, the process exits anyway; acknowledged data is
 * already durable.
 */
const closeTimeoutMs = 4_000;

/**
 * Starts a node, waits for a shutdown request, and then drains and closes the node.
 *
 * @throws The error with which the node failed.
 */
export async function runNode(command: NodeCommand): Promise<void> {
  limitHeapGrowth();
  // Joining and opening a long log take time, and interrupting them is as safe as a crash. So a shutdown request does
  // not wait for the startup to finish.
  const requested = shutdownRequested();
  const options = await Promise.race([command.readOptions(), requested]).catch((error: unknown) => {
    throw withDataOption(error, command.data);
  });
  if (options === undefined) return;
  let node: RunningNode | undefined;
  try {
    node = (await Promise.race([startNode(options, command.threshold), requested])) ?? undefined;
    if (node === undefined) return;
    node.events.follow(command.log);
    const { failed } = node.host.opened().node;
    await Promise.race([command.onStart(node, options) ?? requested, requested, failed]);
    await Promise.race([node.host.drain(), failed]);
  } catch (error) {
    throw isSynodError(error) && error.code === 'INCARNATION_LOST'
      ? command.lostDiskError(options, error)
      : error;
  } finally {
    await Promise.race([node?.host.close(), sleep(closeTimeoutMs)]);
  }
  command.log({ node: options.id, timeMs: Date.now(), event: { type: 'stopped' } });
}

/**
 * On a machine with a lot of memory, V8 lets the heap grow to four times its live data before it collects. Keys and
 * values are outside the heap, so collections are cheap and can be more frequent. V8 reads this flag after each
 * collection, so the flag can be set at run time.
 */
const growthFlag = '--heap-growing-percent';

/** Limits the heap to about twice its live data, unless Node.js was started with an explicit value for this flag. */
function limitHeapGrowth(): void {
  if (!process.execArgv.some((flag) => flag.startsWith(growthFlag))) setFlagsFromString(`${growthFlag}=100`);
}
