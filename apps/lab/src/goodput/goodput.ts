/** Measures the goodput of our sender and receiver with each of the three ARQ schemes, for several loss rates. */
import type { ReceiverOptions, SenderOptions } from '@synod/integrity';
import { type Scheme, schemes, theoreticalGoodput } from './arq-theory.js';
import { exchange } from './exchange.js';
import { noFaults } from './lossy-link.js';

/**
 * Propagation delay, in units of the time to transmit one block. An acknowledgement arrives 1 + 2 * 50 = 101 units
 * after the sender starts to transmit the block.
 */
export const delayFrames = 50;

/** The measured loss rates. */
const measuredLosses: readonly number[] = [0, 0.01, 0.02, 0.05, 0.1, 0.2, 0.3];

/** Goodput of one scheme at one loss rate, as a fraction of the capacity of the link. */
export interface Goodput {
  readonly scheme: Scheme;
  readonly loss: number;
  readonly measured: number;
  readonly theoretical: number;
}

interface Ends {
  readonly sender: Partial<SenderOptions>;
  readonly receiver: Partial<ReceiverOptions>;
  /** Fraction of the blocks to exchange, because slower schemes need more time per block. */
  readonly share: number;
}

/** The peer is never considered dead, and the retry budget does not limit retransmissions. */
const persistent = { jitter: 0, deadAfterMs: 1e9, retryBudget: { perBlock: 100, burst: 1_000_000 } } as const;

/** Most losses are detected because later blocks arrive first. A timeout of two round trips detects the rest. */
const pipelined = { ...persistent, timeoutMinMs: 202, timeoutMaxMs: 404 } as const;

/** Slightly more than the 101 blocks that can be sent during one round trip. */
const inFlightBlocks = 128;

/**
 * Kept close to the 101 blocks that can be sent during one round trip, because go-back-N retransmits all blocks in
 * flight after a loss.
 */
const goBackBlocks = 104;

const endsOf: Readonly<Record<Scheme, Ends>> = {
  // As in the theory, the timeout is one round trip and does not double.
  stopAndWait: {
    sender: { ...persistent, timeoutMinMs: 1, timeoutMaxMs: 102, windowBlocks: 1 },
    receiver: { windowBlocks: 1, acknowledgeDelayMs: 0 },
    share: 0.05,
  },
  goBackN: {
    sender: { ...pipelined, windowBlocks: goBackBlocks },
    receiver: { windowBlocks: goBackBlocks, acknowledgeEvery: 2, acknowledgeDelayMs: 5, selective: false },
    share: 0.5,
  },
  selectiveRepeat: {
    sender: { ...pipelined, windowBlocks: 1024, inFlightBlocks },
    receiver: { windowBlocks: 1024, acknowledgeDelayMs: 5 },
    share: 1,
  },
};

/**
 * Measures all schemes at all loss rates. As in the theory, blocks and acknowledgements have the same loss rate, and
 * nothing is reordered.
 */
export function measureGoodput(blocks: number, seed: number): readonly Goodput[] {
  return schemes.flatMap((scheme) => measuredLosses.map((loss) => measureOne(scheme, loss, blocks, seed)));
}

function measureOne(scheme: Scheme, loss: number, blocks: number, seed: number): Goodput {
  const { sender, receiver, share } = endsOf[scheme];
  const conditions = { ...noFaults, loss, delayMs: delayFrames };
  const outcome = exchange({
    blocks: Math.max(100, Math.round(blocks * share)),
    seed,
    there: { ...conditions, slotMs: 1 },
    back: conditions,
    sender,
    receiver,
  });
  if (outcome.wrong > 0) throw new Error(`${outcome.wrong} blocks were lost, duplicated or out of order`);
  return {
    scheme,
    loss,
    measured: outcome.delivered / outcome.elapsedMs,
    theoretical: theoreticalGoodput(scheme, loss, delayFrames),
  };
}
