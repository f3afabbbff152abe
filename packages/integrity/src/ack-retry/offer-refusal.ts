/** Decides whether a sender accepts offered blocks. An offer is accepted or refused as a whole. */
import type { DeliveryLimits } from './options.js';
import type { OfferRefusal } from './sender-values.js';

/** State of a sender when blocks are offered. */
export interface OfferState {
  readonly isLost: boolean;
  readonly isFinished: boolean;
  readonly freeBlocks: number;
  readonly freeBytes: number;
}

/** Returns why blocks are refused, or `undefined` when they are accepted. */
export function refusalOf(
  blocks: readonly Uint8Array[],
  { blockBytesMax, windowBlocks, windowBytes }: Required<DeliveryLimits>,
  { isLost, isFinished, freeBlocks, freeBytes }: OfferState,
): OfferRefusal | undefined {
  let bytes = 0;
  let largest = 0;
  for (const block of blocks) {
    bytes += block.length;
    largest = Math.max(largest, block.length);
  }
  if (isLost)
    return {
      code: 'SESSION_LOST',
      message: 'the session is lost: create a sender with a greater epoch',
      blocks,
    };
  if (isFinished)
    return {
      code: 'FINISHED',
      message: 'the sender is finished: offer all blocks before the "finish" input',
      blocks,
    };
  if (largest > blockBytesMax) {
    const message = `a block has ${largest} bytes: at most ${blockBytesMax} (blockBytesMax) are allowed`;
    return { code: 'TOO_LARGE', message, blocks };
  }
  const offered = `${blocks.length} blocks of ${bytes} bytes are offered`;
  if (blocks.length > windowBlocks || bytes > windowBytes) {
    const message = `${offered} at once: the window has room for ${windowBlocks} blocks and ${windowBytes} bytes`;
    return { code: 'TOO_LARGE', message, blocks };
  }
  if (blocks.length <= freeBlocks && bytes <= freeBytes) return undefined;
  const message = `${offered}: there is room for ${freeBlocks} blocks and ${freeBytes} bytes; wait for the "writable" event`;
  return { code: 'WINDOW_FULL', message, blocks };
}
