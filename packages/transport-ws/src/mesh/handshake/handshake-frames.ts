/**
 * Frames of the handshake, which precedes all payloads. Each WebSocket message is one sealed (checksummed) frame (see
 * `@synod/integrity`) whose first payload byte is its kind:
 *
 * ```text
 * 1 hello    varint least version, varint greatest version, string cluster, string id, string wanted id,
 *            string incarnation, bytes nonce (empty without a token), string epoch, string address (both may be
 *            empty), then anything a later version adds
 * 2 welcome  varint heartbeat milliseconds, varint frame size limit, varint limit on open calls, varint limit on
 *            their bytes, then anything a later version adds
 * 3 refuse   string code, string reason, then anything a later version adds
 * 4 batch    items up to the end, each: u8 0, varint length, payload
 * 5 proof    bytes proof, only between nodes that have a token
 * ```
 *
 * Kinds 1 and 3 keep this format in every version, so that two nodes can detect when they have no version in common.
 * Including the frame header and checksums, these frames are at most {@link handshakeFrameBytesMax} bytes long, because
 * their sender is not authenticated yet. `batch.ts` defines further kinds, for calls and flow control.
 */
import {
  ByteReader,
  ByteWriter,
  DecodeError,
  type HelloDetails,
  type HelloRefusal,
  type Incarnation,
  isIncarnation,
  isNodeId,
  type NodeId,
} from '@synod/core';
import { helloRefusalCodes } from '@synod/core/toolkit';
import { beginFrame, endFrame, openFrame } from '@synod/integrity';
import type { PeerCallLimits } from '../../calls/exchange-link.js';
import { printable } from '../../calls/printable.js';

/** First payload byte of each kind of frame. */
export const frameKind = { hello: 1, welcome: 2, refuse: 3, batch: 4, proof: 5 } as const;

/** Maximum size of a sealed handshake frame, in bytes. */
export const handshakeFrameBytesMax = 1024;

/** Maximum length of a cluster id in UTF-8, in bytes. */
export const clusterBytesMax = 128;

/** Length of a nonce, in bytes. */
export const nonceBytes = 32;

/** Length of a proof, in bytes. */
const proofBytes = 32;

/** Which end of the connection this side is. */
export type HandshakeRole = 'dialer' | 'listener';

/** A range of protocol versions, both ends included. */
export interface VersionRange {
  /** Oldest supported version. */
  readonly least: number;
  /** Newest supported version. */
  readonly greatest: number;
}

/** Protocol versions that this code supports. */
export const supportedVersions: VersionRange = { least: 2, greatest: 2 };

/** The first frame of each side: who it is and what it supports. */
export interface Hello extends HelloDetails {
  /** Versions that the node supports. */
  readonly versions: VersionRange;
  /** Cluster of the node. */
  readonly cluster: string;
  /** Id of the node. */
  readonly id: NodeId;
  /** Id of the node that the sender wants to reach. */
  readonly wantedId: NodeId;
  /** Identifies the node's storage. It changes if the node loses its data. */
  readonly incarnation: Incarnation;
  /** {@link nonceBytes} fresh random bytes; empty when the node has no token. */
  readonly nonce: Uint8Array;
}

/** Settings that may differ between two nodes, for example during a rolling change of the configuration. */
export interface LinkSettings extends PeerCallLimits {
  /** Milliseconds between heartbeats. */
  readonly heartbeatMs: number;
  /** Maximum size of a frame that the node accepts, in bytes. */
  readonly frameBytesMax: number;
}

/** A decoded handshake frame. */
export type HandshakeFrame =
  | { readonly type: 'hello'; readonly hello: Hello }
  | { readonly type: 'welcome'; readonly settings: LinkSettings }
  | { readonly type: 'proof'; readonly proof: Uint8Array }
  | { readonly type: 'refuse'; readonly refusal: HelloRefusal };

/** Encodes a hello. */
export function sealHello(hello: Hello): Uint8Array {
  return seal((writer) => {
    writer.u8(frameKind.hello);
    writer.varint(hello.versions.least);
    writer.varint(hello.versions.greatest);
    writer.string(hello.cluster);
    writer.string(hello.id);
    writer.string(hello.wantedId);
    writer.string(hello.incarnation);
    writer.bytes(hello.nonce);
    for (const detail of [hello.epoch, hello.address]) writer.string(asDetail(detail));
  });
}

/**
 * Encodes a proof.
 *
 * @param proof - 32 bytes.
 */
export function sealProof(proof: Uint8Array): Uint8Array {
  return seal((writer) => {
    writer.u8(frameKind.proof);
    writer.bytes(proof);
  });
}

/** Encodes a welcome. */
export function sealWelcome(settings: LinkSettings): Uint8Array {
  return seal((writer) => {
    writer.u8(frameKind.welcome);
    writer.varint(settings.heartbeatMs);
    writer.varint(settings.frameBytesMax);
    writer.varint(settings.callsOpenMax);
    writer.varint(settings.callBytesMax);
  });
}

/** Encodes a refusal; a long reason is truncated. */
export function sealRefusal(refusal: HelloRefusal): Uint8Array {
  return seal((writer) => {
    writer.u8(frameKind.refuse);
    writer.string(refusal.code);
    writer.string(printable(refusal.reason));
  });
}

/**
 * Decodes a sealed handshake frame.
 *
 * @param bytes - One WebSocket message.
 * @throws DecodeError when it is not a valid handshake frame.
 */
export function openHandshakeFrame(bytes: Uint8Array): HandshakeFrame {
  const opened = openFrame(bytes, 0, { frameBytesMax: handshakeFrameBytesMax });
  if (opened.type === 'incomplete') throw new DecodeError('the frame is truncated');
  if (opened.type === 'damaged') throw new DecodeError(`the frame is damaged (${opened.reason})`);
  if (opened.end !== bytes.length) throw new DecodeError('unexpected bytes follow the frame');
  const reader = new ByteReader(opened.payload);
  const kind = reader.u8();
  switch (kind) {
    case frameKind.hello:
      return { type: 'hello', hello: readHello(reader) };
    case frameKind.welcome:
      return {
        type: 'welcome',
        settings: {
          heartbeatMs: reader.varint(),
          frameBytesMax: reader.varint(),
          callsOpenMax: reader.varint(),
          callBytesMax: reader.varint(),
        },
      };
    case frameKind.proof:
      return { type: 'proof', proof: readExactly(reader, proofBytes, 'proof') };
    case frameKind.refuse:
      return { type: 'refuse', refusal: readRefusal(reader) };
    default:
      throw new DecodeError(
        `expected a hello, proof, welcome or refuse frame, received a frame of kind ${kind}`,
      );
  }
}

function readHello(reader: ByteReader): Hello {
  const least = reader.varint();
  const greatest = reader.varint();
  const cluster = reader.string();
  const id = reader.string();
  const wantedId = reader.string();
  const incarnation = reader.string();
  const nonce = new Uint8Array(reader.bytes());
  const epoch = asDetail(reader.string());
  const address = asDetail(reader.string());
  if (least > greatest) throw new DecodeError(`the version range ${least} to ${greatest} is empty`);
  if (!isNodeId(id) || !isNodeId(wantedId)) throw new DecodeError('the hello contains an invalid node id');
  if (!isIncarnation(incarnation)) throw new DecodeError('the hello contains an invalid incarnation');
  if (nonce.length !== 0 && nonce.length !== nonceBytes)
    throw new DecodeError(
      `the nonce of the hello has ${nonce.length} bytes: it must have ${nonceBytes}, or be empty`,
    );
  const details = { ...(epoch && { epoch }), ...(address && { address }) };
  return { versions: { least, greatest }, cluster, id, wantedId, incarnation, nonce, ...details };
}

/** Limits the `epoch` or `address` of a hello to 250 printable ASCII characters, so that the hello fits its frame. */
function asDetail(text: unknown): string {
  return typeof text === 'string' ? printable(text).replace(/[^ -~]/g, '?') : '';
}

function readExactly(reader: ByteReader, length: number, what: string): Uint8Array {
  const bytes = new Uint8Array(reader.bytes());
  if (bytes.length === length) return bytes;
  throw new DecodeError(`the ${what} is ${bytes.length} bytes long: it must be ${length}`);
}

function readRefusal(reader: ByteReader): HelloRefusal {
  const codeText = reader.string();
  const reason = printable(reader.string());
  const code = helloRefusalCodes.find((known) => known === codeText);
  // A later version may use a code that this version does not know.
  return code === undefined
    ? { code: 'MALFORMED', reason: `${printable(codeText)}: ${reason}` }
    : { code, reason };
}

function seal(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(128);
  const start = beginFrame(writer);
  write(writer);
  endFrame(writer, start);
  return writer.take();
}
