/** Copies the bytes that pass between a caller and a sender or receiver, so that neither changes those of the other. */
import type { Segment } from './segments.js';

/**
 * Key of an internal option that makes a sender use bytes in place. A stream sets it, because it has copied the bytes
 * already, and does not expose them.
 */
export const sharesBytes = Symbol('sharesBytes');

/**
 * Key of an internal option of a receiver: a function that gets each block during `step`, instead of the effects. The
 * block may be a view of the input, so the function must copy it.
 */
export const deliverTo = Symbol('deliverTo');

/** Returns copies of blocks. They lie in one buffer, because an allocation costs more than copying a block. */
export function copyBlocks(blocks: readonly Uint8Array[]): Uint8Array[] {
  return blocks.map(createCopier(blocks));
}

/** Returns the segments with copies of their blocks, in one buffer. */
export function copySegments(segments: readonly Segment[]): readonly Segment[] {
  const blocks = segments.filter((segment) => segment.type === 'data').map(({ block }) => block);
  if (blocks.length === 0) return segments;
  const copy = createCopier(blocks);
  return segments.map((each) => (each.type === 'data' ? { ...each, block: copy(each.block) } : each));
}

/** Returns a function that has room to copy each of the blocks once. */
function createCopier(blocks: readonly Uint8Array[]): (block: Uint8Array) => Uint8Array {
  if (blocks.length === 1) return (block) => new Uint8Array(block);
  const buffer = new ArrayBuffer(blocks.reduce((sum, { length }) => sum + length, 0));
  let used = 0;
  return (block) => {
    const copy = new Uint8Array(buffer, used, block.length);
    copy.set(block);
    used += block.length;
    return copy;
  };
}
