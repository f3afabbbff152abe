/** Limits the size of the identity messages of hosts, so that each fits in one payload of the transport. */
import { ByteWriter, InvalidArgumentError, type NodeId } from '@synod/core';
import { type SharedSettings, writeHostMessage } from './host-payload.js';

/**
 * Maximum size of a group's settings in bytes. The limit applies to every transport, because the settings are sent on
 * every connection.
 */
const settingsBytesMax = 64 * 1024;
/** Bytes of a payload that are reserved for group numbers. */
const groupsBytes = 128;
/** Maximum size of a group number in bytes. */
const groupBytes = 5;
/** Maximum size of a node's identity message in bytes without its lists of nodes. */
const nodeHeadBytes = 64;

/**
 * Returns the maximum number of groups in one message.
 *
 * @param settings - Settings that the groups share.
 * @param payloadBytesMax - Maximum payload size of the transport.
 */
export function groupsPerMessage(settings: SharedSettings, payloadBytesMax: number): number {
  return Math.min(Math.floor((payloadBytesMax - settingsBytes(settings)) / groupBytes), 10_000);
}

/**
 * Checks that the settings of a group fit in one message.
 *
 * @throws InvalidArgumentError when they are too large.
 */
export function checkSettingsFit(settings: SharedSettings, payloadBytesMax: number): void {
  const bytes = settingsBytes(settings);
  const most = Math.min(settingsBytesMax, payloadBytesMax - groupsBytes);
  if (bytes <= most) return;
  throw new InvalidArgumentError(
    `the settings of the state machine take ${bytes} bytes: at most ${most} are allowed. ` +
      'Use short names and values, such as the hash of a long value',
  );
}

/** Returns whether a list of node ids takes at most half of an identity message. */
export function idsFit(ids: readonly NodeId[], payloadBytesMax: number): boolean {
  const bytes = ids.reduce((sum, { length }) => sum + length + 1, nodeHeadBytes / 2);
  return bytes <= payloadBytesMax / 2;
}

function settingsBytes(settings: SharedSettings): number {
  const writer = new ByteWriter();
  writeHostMessage(writer, { type: 'groups', settings, groups: [] });
  // Leave room for the group count, which takes more bytes in a real message than the count of 0 encoded here.
  return writer.length + groupBytes;
}
