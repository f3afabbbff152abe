/**
 * Reads a whole segment and continues after damage. Recovery stops at the first damage, but an inspection must also
 * show what follows it.
 */
import { type FileSystem, type Incarnation, isSynodError } from '@synod/core';
import { frameOverheadBytes } from '@synod/integrity';
import { decodeBatch } from '../log/batch.js';
import { decodeSegmentHeader, segmentHeaderBytes, segmentPath, segmentSalt } from '../log/segment.js';
import { SegmentReader } from '../log/segment-reader.js';
import type { InspectedRecord, InspectedSection, InspectedSegment } from './inspection.js';

/**
 * Called for each range of the log in order. If it returns a promise, the next call is made after the promise resolves.
 */
export type SectionVisitor =
  | ((section: InspectedSection) => void)
  | ((section: InspectedSection) => Promise<void>);

/**
 * Reads one segment from start to end.
 *
 * @param fileSystem - File system of the storage.
 * @param sequence - Number of the segment.
 * @param incarnation - Incarnation with which its frames were sealed.
 * @param visit - Called for each batch and each invalid range.
 * @returns Statistics of the segment.
 */
export async function walkSegment(
  fileSystem: FileSystem,
  sequence: number,
  incarnation: Incarnation,
  visit: SectionVisitor,
): Promise<InspectedSegment> {
  const file = segmentPath(sequence);
  const handle = await fileSystem.open(file, 'existing');
  try {
    const bytes = await handle.size();
    const headerGood = isWholeHeader(await handle.read(0, segmentHeaderBytes), file);
    const reader = new SegmentReader(handle, bytes, segmentSalt(incarnation, sequence));
    const count = new SegmentCount();
    for (let frame = await reader.next(); frame.type !== 'end'; frame = await reader.next()) {
      if (frame.type === 'whole') {
        const section = batchAt(file, frame.offset, frame.payload);
        count.add(section);
        await visit(section);
        continue;
      }
      if (await reader.isZeroFrom(frame.offset)) break;
      const end = (await reader.findWhole(frame.resumeAt)) ?? bytes;
      const broken = { type: 'broken', file, offset: frame.offset, bytes: end - frame.offset } as const;
      const section = { ...broken, found: frame.found };
      count.add(section);
      await visit(section);
      reader.skipTo(end);
    }
    return { sequence, file, bytes, headerGood, ...count.result() };
  } finally {
    await handle.close();
  }
}

/**
 * Returns the incarnation in a segment's header, for a storage whose identity file cannot be read.
 *
 * @param sequence - Number of the segment.
 * @returns `undefined` when the header is damaged.
 */
export async function incarnationOfSegment(
  fileSystem: FileSystem,
  sequence: number,
): Promise<Incarnation | undefined> {
  const file = segmentPath(sequence);
  const handle = await fileSystem.open(file, 'existing');
  try {
    return decodeSegmentHeader(await handle.read(0, segmentHeaderBytes), file).incarnation;
  } catch (error) {
    if (isSynodError(error)) return undefined;
    throw error;
  } finally {
    await handle.close();
  }
}

function isWholeHeader(bytes: Uint8Array, file: string): boolean {
  try {
    decodeSegmentHeader(bytes, file);
    return true;
  } catch (error) {
    if (isSynodError(error)) return false;
    throw error;
  }
}

function batchAt(file: string, offset: number, payload: Uint8Array): InspectedSection {
  const bytes = frameOverheadBytes + payload.length;
  const ranges: { readonly offset: number; readonly bytes: number }[] = [];
  try {
    const batch = decodeBatch(payload, (from, end) =>
      ranges.push({ offset: offset + frameOverheadBytes + from, bytes: end - from }),
    );
    const records = batch.records.map(
      (record, position): InspectedRecord => ({ ...(ranges[position] ?? { offset, bytes }), record }),
    );
    return { type: 'batch', file, offset, bytes, number: batch.number, records };
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
    return {
      type: 'broken',
      file,
      offset,
      bytes,
      found: `a valid frame that is not a batch: ${error.message}`,
    };
  }
}

class SegmentCount {
  #batches = 0;
  #entries = 0;
  #brokenBytes = 0;
  #first: number | undefined;
  #last = 0;

  add(section: InspectedSection): void {
    if (section.type === 'broken') {
      this.#brokenBytes += section.bytes;
      return;
    }
    this.#batches++;
    this.#first ??= section.number;
    this.#last = section.number;
    for (const { record } of section.records)
      if (record.type === 'write') this.#entries += record.change.entries.length;
  }

  result(): Pick<InspectedSegment, 'batches' | 'batchNumbers' | 'entries' | 'brokenBytes'> {
    return {
      batches: this.#batches,
      entries: this.#entries,
      brokenBytes: this.#brokenBytes,
      ...(this.#first === undefined ? {} : { batchNumbers: { first: this.#first, last: this.#last } }),
    };
  }
}
