/** Tags, by which a node recognizes its own commands when it applies them. */
import { ByteReader, ByteWriter, DecodeError, parseInteger } from '@synod/core';
import { commandFormat, commandKinds } from './command-format.js';

/** Identifies a command for {@link KvListener.onResult}. All numbers are safe integers of 0 or more. */
export interface CommandTag {
  /** The process that waits for the result. */
  readonly origin: number;
  /** Number of the command in that process. */
  readonly request: number;
  /**
   * The store refuses the command with `METADATA_CHANGED` unless {@link KvStateMachine.metadataVersion} has this value.
   * Use it, for example, when permissions were checked against that version.
   */
  readonly ifMetadataVersion?: number | undefined;
  /** The store refuses the command with `NO_SPACE` if {@link KvStats.totalBytes} is already above this quota. */
  readonly quotaBytes?: number | undefined;
}

/** Bits that say which optional fields follow. */
const tagFlags = { ifMetadataVersion: 1, quotaBytes: 2 };
const shared = new ByteWriter(1024);

/**
 * Adds a tag to a command. Every node reports the result to its listeners, so a follower learns the result of a command
 * that it has forwarded.
 *
 * @param command - Any command without a tag.
 * @param tag - The tag. It takes at most 35 bytes, which do not count towards `requestBytesMax`.
 * @throws InvalidArgumentError when a number is out of range.
 */
export function encodeTagged(command: Uint8Array, tag: CommandTag): Uint8Array {
  const { origin, request, ifMetadataVersion, quotaBytes } = tag;
  shared.clear();
  shared.u8(commandFormat);
  shared.u8(commandKinds.tagged);
  shared.varint(parseInteger(origin, 'origin', 0));
  shared.varint(parseInteger(request, 'request', 0));
  shared.u8(
    (ifMetadataVersion === undefined ? 0 : tagFlags.ifMetadataVersion) |
      (quotaBytes === undefined ? 0 : tagFlags.quotaBytes),
  );
  if (ifMetadataVersion !== undefined) shared.varint(parseInteger(ifMetadataVersion, 'ifMetadataVersion', 0));
  if (quotaBytes !== undefined) shared.varint(parseInteger(quotaBytes, 'quotaBytes', 0));
  shared.raw(command);
  return shared.copy();
}

/** Separates a command from its tag, if it has one. Throws DecodeError if the tag is malformed. */
export function splitTag(bytes: Uint8Array): { tag: CommandTag | undefined; body: Uint8Array } {
  if (bytes[0] !== commandFormat || bytes[1] !== commandKinds.tagged) return { tag: undefined, body: bytes };
  const reader = new ByteReader(bytes);
  reader.u8();
  reader.u8();
  const origin = reader.varint();
  const request = reader.varint();
  const bits = reader.u8();
  if (bits > tagFlags.ifMetadataVersion + tagFlags.quotaBytes)
    throw new DecodeError(`flag byte ${bits} of a tag has unknown bits`);
  const tag = {
    origin,
    request,
    ifMetadataVersion: bits & tagFlags.ifMetadataVersion ? reader.varint() : undefined,
    quotaBytes: bits & tagFlags.quotaBytes ? reader.varint() : undefined,
  };
  return { tag, body: reader.raw(reader.remaining) };
}
