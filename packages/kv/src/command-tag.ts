/** Tags, by which a node recognizes its own commands when it applies them. */
import { ByteReader, ByteWriter, parseInteger } from '@synod/core';
import { commandFormat, commandKinds } from './command-format.js';

/** Identifies a command for {@link KvListener.onResult}. All numbers are safe integers of 0 or more. */
export interface CommandTag {
  /** The process that waits for the result. */
  readonly origin: number;
  /** Number of the command in that process. */
  readonly request: number;
  /**
   * Refuses the command with `METADATA_CHANGED` unless {@link KvStateMachine.metadataVersion} has this value, for
   * example because permissions were checked against that version.
   */
  readonly ifMetadataVersion?: number | undefined;
}

const shared = new ByteWriter(1024);

/**
 * Adds a tag to a command. Every node reports the result to its listeners, so a follower learns the result of a command
 * that it has forwarded.
 *
 * @param command - Any command without a tag.
 * @param tag - The tag. It takes at most 27 bytes, which do not count for `requestBytesMax`.
 * @throws InvalidArgumentError when a number is out of range.
 */
export function encodeTagged(command: Uint8Array, tag: CommandTag): Uint8Array {
  const { origin, request, ifMetadataVersion } = tag;
  shared.clear();
  shared.u8(commandFormat);
  shared.u8(commandKinds.tagged);
  shared.varint(parseInteger(origin, 'origin', 0));
  shared.varint(parseInteger(request, 'request', 0));
  shared.boolean(ifMetadataVersion !== undefined);
  if (ifMetadataVersion !== undefined) shared.varint(parseInteger(ifMetadataVersion, 'ifMetadataVersion', 0));
  shared.raw(command);
  return shared.copy();
}

/** Separates a command from its tag, if it has one. Throws DecodeError if the tag is malformed. */
export function splitTag(bytes: Uint8Array): { tag: CommandTag | undefined; body: Uint8Array } {
  if (bytes[0] !== commandFormat || bytes[1] !== commandKinds.tagged) return { tag: undefined, body: bytes };
  const reader = new ByteReader(bytes);
  reader.u8();
  reader.u8();
  const tag = {
    origin: reader.varint(),
    request: reader.varint(),
    ifMetadataVersion: reader.boolean() ? reader.varint() : undefined,
  };
  return { tag, body: reader.raw(reader.remaining) };
}
