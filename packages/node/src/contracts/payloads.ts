/** The payloads that nodes exchange. The first byte of each says which part of the node it is for. */

/** Kinds of payloads. */
export const payloadKinds = {
  /** Engine messages until the end of the payload. */
  messages: 1,
  /** Kinds 2 to 7 are the messages of a snapshot transfer: see `snapshot-messages.ts`. */
  snapshotBegin: 2,
  snapshotChunk: 3,
  snapshotProgress: 4,
  snapshotResume: 5,
  snapshotRestart: 6,
  snapshotSeal: 7,
  /** See `state-check.ts`. */
  state: 9,
  /** See `identity-messages.ts`. */
  identity: 10,
  /** See `peer-calls.ts`. */
  call: 11,
} as const;
