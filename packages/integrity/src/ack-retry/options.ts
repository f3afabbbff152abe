/** Options of senders and receivers, with their ranges and validation. */
import { InvalidArgumentError } from '@synod/core';
import {
  parseArray,
  parseBytes,
  parseChoice,
  parseInteger,
  parseKnown,
  parseNumber,
  parseObject,
} from '@synod/core/toolkit';

/**
 * State that a sender needs to continue its session after a restart. Plain data: store it together with your blocks.
 */
export interface SenderCheckpoint {
  /** The sender's epoch, which identifies the session. */
  readonly epoch: number;
  /** The receiver's epoch; 0 when no receiver has answered yet. */
  readonly receiverEpoch: number;
  /** Sequence number of the first unacknowledged block. After a restart, resume sending from this block. */
  readonly acknowledged: number;
  /** Number of the latest connection. An outdated number costs one extra round trip. */
  readonly connection: number;
}

/**
 * State that a receiver needs to continue a session after a restart. Store it atomically with the results of processing
 * the delivered blocks.
 */
export interface ReceiverCheckpoint {
  /** The receiver's epoch, which changes whenever the receiver loses its state. */
  readonly epoch: number;
  /** The sender's epoch; 0 when no sender has connected yet. */
  readonly senderEpoch: number;
  /** Number of the latest connection. */
  readonly connection: number;
  /** Sequence number of the next block in order. */
  readonly next: number;
  /**
   * Only for unordered delivery. Lists the delivered blocks beyond `next` as pairs: number of missing blocks, then
   * number of delivered blocks.
   */
  readonly ranges: readonly number[];
}

/** Limits of senders and receivers. Use the same values at both ends. */
export interface DeliveryLimits {
  /** Maximum size of a block in bytes; use about 1100 over UDP. From 1 to 2^30. Default 64 KiB. */
  readonly blockBytesMax?: number;
  /** Maximum number of blocks from the oldest unacknowledged one to the newest: 1 to 2^20. Default 1024. */
  readonly windowBlocks?: number;
  /** Maximum total size of the blocks in the window in bytes, at least `blockBytesMax`. Default 16 MiB. */
  readonly windowBytes?: number;
  /** Maximum number of ranges in a selective acknowledgement, 1 to 4096. Default 256. */
  readonly rangesMax?: number;
}

/** Limits on retransmissions. */
export interface RetryBudgetOptions {
  /**
   * Retransmissions for each block that is sent, on average: 0 to 100. Default 1, which is enough when half of all
   * transmissions are lost.
   */
  readonly perBlock?: number;
  /** Retransmissions per second that are always allowed: more than 0, up to 10^6. Default 10. */
  readonly perSecond?: number;
  /** Capacity of the token bucket, which limits a burst of retransmissions. At least 1. Default `windowBlocks`. */
  readonly burst?: number;
}

/** Options of a {@link DeliverySender}. */
export interface SenderOptions extends DeliveryLimits {
  /**
   * Identifies this run of the sender. It is a positive integer that must increase with each restart, such as a counter
   * on disk or the start time in milliseconds since 1970. A greater epoch starts a new session at the receiver.
   */
  readonly epoch: number;
  /**
   * Seed for the random jitter and the random part of the connection numbers. Use a different seed after each restart.
   */
  readonly seed: number | string;
  /**
   * Continues the session of an earlier run under the same epoch. Offer the same blocks again, starting with
   * `acknowledged`.
   */
  readonly restored?: SenderCheckpoint;
  /** Sequence number of the first block of a new session, 0 to 2^52. Default 0. */
  readonly firstSequence?: number;
  /**
   * Maximum number of blocks in flight. A value slightly above the bandwidth-delay product keeps a link busy without
   * building a queue. The rest of the window holds blocks that have arrived but follow a lost block. At least 1.
   * Default `windowBlocks`.
   */
  readonly inFlightBlocks?: number;
  /**
   * An unacknowledged block is considered lost once this many later transmissions have arrived (fast retransmit, RFC
   * 5681 3.2, RFC 9002 6.1.1). 1 to 2^20. Default 3.
   */
  readonly reorderBlocks?: number;
  /**
   * Upper limit for the reordering threshold. The threshold starts at `reorderBlocks`, and the sender raises it when
   * retransmissions turn out to be unnecessary. At least `reorderBlocks`. Default: 128 or `reorderBlocks`, whichever is
   * greater.
   */
  readonly reorderBlocksMax?: number;
  /** Retransmission timeout before the first round-trip measurement, in ms (RFC 6298 2.1). At least 1. Default 1000. */
  readonly initialTimeoutMs?: number;
  /** Minimum timeout, in ms (RFC 6298 2.4). At least 1. Default 1000. */
  readonly timeoutMinMs?: number;
  /** Maximum timeout, in ms (RFC 6298 2.5). Default 60 000. */
  readonly timeoutMaxMs?: number;
  /** Granularity of the clock that provides `nowMs`, in ms (RFC 6298 2.3). 0 to 1000. Default 1. */
  readonly clockGranularityMs?: number;
  /**
   * During exponential backoff, each timeout is lengthened by a random fraction up to this value, so that many senders
   * do not retransmit at the same time. 0 to 1. Default 0.25.
   */
  readonly jitter?: number;
  /** Limits on retransmissions. */
  readonly retryBudget?: RetryBudgetOptions;
  /**
   * The peer is considered dead when the sender has waited this long for an answer, in ms. In addition, three
   * consecutive timeouts must have expired. At least 1. Default 60 000.
   */
  readonly deadAfterMs?: number;
}

/** Options of a {@link DeliveryReceiver}. */
export interface ReceiverOptions extends DeliveryLimits {
  /**
   * Identifies the state of this receiver. It is a positive integer that must increase whenever the receiver starts
   * without its earlier state. A sender that knows the earlier epoch then learns that its session is lost.
   */
  readonly epoch: number;
  /** Continues with the state of an earlier run, under the same epoch. */
  readonly restored?: ReceiverCheckpoint;
  /** Number of blocks after which an acknowledgement is sent: 1 to 2^20. Default 8. */
  readonly acknowledgeEvery?: number;
  /** Maximum time for which an acknowledgement is delayed to cover more blocks, in ms. 0 to 10 000. Default 25. */
  readonly acknowledgeDelayMs?: number;
  /** Whether blocks are delivered in the order in which they were offered. Default `true`. */
  readonly ordered?: boolean;
  /**
   * Whether blocks received out of order are kept. If `false`, the protocol is go-back-N: the receiver needs no buffer,
   * but each loss causes a retransmission of the whole window. Default `true`.
   */
  readonly selective?: boolean;
}

/** Options of a sender with all defaults filled in. */
export type SenderSettings = Required<Omit<SenderOptions, 'seed' | 'restored'>> & {
  readonly retryBudget: Required<RetryBudgetOptions>;
};

/** Options of a receiver with all defaults filled in. */
export type ReceiverSettings = Required<Omit<ReceiverOptions, 'restored'>>;

const sharedNames = ['epoch', 'restored', 'blockBytesMax', 'windowBlocks', 'windowBytes', 'rangesMax'];
const senderNames = [
  ...['seed', 'firstSequence', 'inFlightBlocks', 'reorderBlocks', 'reorderBlocksMax', 'retryBudget'],
  ...['initialTimeoutMs', 'timeoutMinMs', 'timeoutMaxMs', 'clockGranularityMs', 'jitter', 'deadAfterMs'],
];
const receiverNames = ['acknowledgeEvery', 'acknowledgeDelayMs', 'ordered', 'selective'];

const numberMax = 2 ** 52;
const windowBlocksMax = 2 ** 20;

/** Checks the options of a sender and fills in the defaults. */
export function parseSenderOptions(options: SenderOptions): SenderSettings {
  parseKnown(options, 'options', [...sharedNames, ...senderNames]);
  const limits = parseLimits(options);
  const epoch = parseEpoch(options, ['receiverEpoch', 'acknowledged', 'connection']);
  const { windowBlocks } = limits;
  const reorderBlocks = parseInteger(options.reorderBlocks ?? 3, 'reorderBlocks', 1, windowBlocksMax);
  const timeoutMinMs = parseInteger(options.timeoutMinMs ?? 1000, 'timeoutMinMs', 1);
  return {
    ...limits,
    epoch,
    firstSequence: parseInteger(
      options.restored?.acknowledged ?? options.firstSequence ?? 0,
      options.restored === undefined ? 'firstSequence' : 'restored.acknowledged',
      0,
      numberMax,
    ),
    inFlightBlocks: Math.min(
      parseInteger(options.inFlightBlocks ?? windowBlocks, 'inFlightBlocks', 1),
      windowBlocks,
    ),
    reorderBlocks,
    reorderBlocksMax: parseInteger(
      options.reorderBlocksMax ?? Math.max(128, reorderBlocks),
      'reorderBlocksMax',
      reorderBlocks,
      windowBlocksMax,
    ),
    initialTimeoutMs: parseInteger(options.initialTimeoutMs ?? 1000, 'initialTimeoutMs', 1),
    timeoutMinMs,
    timeoutMaxMs: parseInteger(
      options.timeoutMaxMs ?? Math.max(60_000, timeoutMinMs),
      'timeoutMaxMs',
      timeoutMinMs,
    ),
    clockGranularityMs: parseNumber(options.clockGranularityMs ?? 1, 'clockGranularityMs', 0, 1000),
    jitter: parseNumber(options.jitter ?? 0.25, 'jitter', 0, 1),
    deadAfterMs: parseInteger(options.deadAfterMs ?? 60_000, 'deadAfterMs', 1),
    retryBudget: parseBudget(options.retryBudget ?? {}, windowBlocks),
  };
}

/** Checks the options of a receiver and fills in the defaults. */
export function parseReceiverOptions(options: ReceiverOptions): ReceiverSettings {
  parseKnown(options, 'options', [...sharedNames, ...receiverNames]);
  if (options.restored !== undefined)
    for (const length of parseArray(options.restored?.ranges, 'restored.ranges'))
      parseInteger(length, 'a length in restored.ranges', 1, windowBlocksMax);
  return {
    ...parseLimits(options),
    epoch: parseEpoch(options, ['senderEpoch', 'connection', 'next']),
    acknowledgeEvery: parseInteger(options.acknowledgeEvery ?? 8, 'acknowledgeEvery', 1, windowBlocksMax),
    acknowledgeDelayMs: parseInteger(options.acknowledgeDelayMs ?? 25, 'acknowledgeDelayMs', 0, 10_000),
    ordered: parseChoice(options.ordered ?? true, 'ordered', [true, false]),
    selective: parseChoice(options.selective ?? true, 'selective', [true, false]),
  };
}

/** Checks the type, the time and the received bytes of an input. */
export function checkInput(
  input: { readonly type: string; readonly nowMs: number; readonly bytes?: Uint8Array },
  types: readonly string[],
): void {
  parseChoice(parseObject(input, 'input').type, 'the type of the input', types);
  parseNumber(input.nowMs, 'nowMs', 0);
  if (input.type === 'receive') parseBytes(input.bytes, 'bytes');
}

function parseLimits(options: DeliveryLimits): Required<DeliveryLimits> {
  const blockBytesMax = parseInteger(options.blockBytesMax ?? 65_536, 'blockBytesMax', 1, 2 ** 30);
  const windowBytes = options.windowBytes ?? Math.max(16 * 2 ** 20, blockBytesMax);
  return {
    blockBytesMax,
    windowBlocks: parseInteger(options.windowBlocks ?? 1024, 'windowBlocks', 1, windowBlocksMax),
    windowBytes: parseInteger(windowBytes, 'windowBytes', blockBytesMax),
    rangesMax: parseInteger(options.rangesMax ?? 256, 'rangesMax', 1, 4096),
  };
}

/** Checks the epoch, and the checkpoint that must match it and have the given numbers. */
function parseEpoch(
  { epoch, restored }: SenderOptions | ReceiverOptions,
  numbers: readonly string[],
): number {
  parseInteger(epoch, 'epoch', 1);
  if (restored === undefined) return epoch;
  for (const name of numbers)
    parseInteger(Reflect.get(parseObject(restored, 'restored'), name), `restored.${name}`, 0);
  if (restored.epoch !== epoch) {
    throw new InvalidArgumentError(
      `epoch is ${epoch} but restored.epoch is ${restored.epoch}: a restored session keeps its epoch; to start a new session, ` +
        'omit restored and use a greater epoch',
    );
  }
  return epoch;
}

function parseBudget(options: RetryBudgetOptions, windowBlocks: number): Required<RetryBudgetOptions> {
  parseKnown(options, 'retryBudget', ['perBlock', 'perSecond', 'burst']);
  return {
    perBlock: parseNumber(options.perBlock ?? 1, 'retryBudget.perBlock', 0, 100),
    perSecond: parseNumber(options.perSecond ?? 10, 'retryBudget.perSecond', 0.001, 1_000_000),
    burst: parseNumber(options.burst ?? windowBlocks, 'retryBudget.burst', 1, 2 ** 30),
  };
}
