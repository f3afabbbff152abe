/**
 * Selects the implementation of a CRC: lookup tables for short inputs, and the platform's fastest implementation for
 * long inputs. A platform's implementation is used only after it has returned the correct values for known inputs,
 * because a faulty one would write a log that no other reader can open.
 */
import { createFoldedDivision } from './crc-folding.js';
import type { CarryRemainder } from './crc-tables.js';
import { type ContinuedCheck, warn } from './platform.js';

/** An implementation of a checksum. */
export type ChecksumBackend = 'tables' | 'webassembly' | 'node:zlib' | '@node-rs/crc32';

/** The backends of one CRC. */
export interface BackendReport {
  /** The backends in use, sorted by their minimum input length. */
  readonly inUse: readonly { readonly backend: ChecksumBackend; readonly fromBytes: number }[];
  /** Backends that are available but not used, because they returned a wrong value. */
  readonly refused: readonly { readonly backend: ChecksumBackend; readonly reason: string }[];
}

/** Parameters of a CRC. */
export interface CrcSpecification {
  /** Name for warnings. */
  readonly name: string;
  /** The table-driven implementation of the polynomial division. */
  readonly tables: CarryRemainder;
  /** See `createFoldedDivision`. */
  readonly distances: readonly number[];
  /** The published CRC of the ASCII digits 1 to 9. */
  readonly checkOfDigits: number;
  /** Returns the platform's implementations. Called once, for the first long input. */
  readonly offers: () => readonly BackendOffer[];
}

/** A CRC implementation that the platform provides. */
export interface BackendOffer {
  /** The backend. */
  readonly backend: ChecksumBackend;
  /** Minimum input length at which this backend is faster than lookup tables. */
  readonly fromBytes: number;
  /** Minimum input length at which WebAssembly is faster than this backend. */
  readonly untilBytes: number;
  /** The function, if it is available. */
  readonly check: ContinuedCheck | undefined;
}

/**
 * Computes the CRC of a range of bytes.
 *
 * @param data - Array that contains the bytes.
 * @param start - Offset of the first byte.
 * @param end - Offset after the last byte, at most `data.length`.
 * @param previous - CRC of the preceding bytes.
 */
export type CheckOfRange = (data: Uint8Array, start: number, end: number, previous: number) => number;

/** A CRC with its backends. */
export interface Crc {
  /** Computes the CRC of a range of bytes. */
  readonly ofRange: CheckOfRange;
  /** Returns the backends in use. If no long input has triggered their selection yet, selects them now. */
  readonly backends: () => BackendReport;
}

/** Below this length no backend is faster than tables, so none is selected. */
const tablesBytes = 256;

/** Minimum input length at which WebAssembly is faster than lookup tables. */
const webAssemblyFromBytes = 640;

/** Maximum length passed to a platform function, because some native code uses 32-bit lengths. */
const callBytesMax = 0x4000_0000;

/**
 * Creates a CRC. Its backends are selected when the first long input arrives.
 *
 * @param specification - Parameters of the CRC.
 */
export function createCrc(specification: CrcSpecification): Crc {
  const { tables } = specification;
  let longer: LongerInputs | undefined;
  let ofLonger: CheckOfRange = (data, start, end, previous) => {
    lookUp();
    return ofLonger(data, start, end, previous);
  };
  const lookUp = (): BackendReport => {
    longer ??= chooseBackend(specification);
    ofLonger = longer.check;
    return longer.report;
  };
  return {
    ofRange: (data, start, end, previous) =>
      end - start < tablesBytes
        ? ~tables(data, start, end, ~previous) >>> 0
        : ofLonger(data, start, end, previous),
    backends: lookUp,
  };
}

interface LongerInputs {
  readonly check: CheckOfRange;
  readonly report: BackendReport;
}

interface Candidate {
  readonly backend: ChecksumBackend;
  readonly fromBytes: number;
  readonly check: CheckOfRange;
}

function chooseBackend(specification: CrcSpecification): LongerInputs {
  const tables = checkBy(specification.tables);
  const refused: BackendReport['refused'][number][] = [];
  const isCorrect = ({ backend, check }: Candidate): boolean => {
    const reason = errorOf(check, tables, specification.checkOfDigits);
    if (reason === undefined) return true;
    refused.push({ backend, reason });
    warn(`${backend} computes a wrong ${specification.name} and is not used: ${reason}`);
    return false;
  };
  const offers = specification.offers();
  const offered = offers.flatMap(candidateOf).find(isCorrect);
  const untilBytes =
    offers.find(({ backend }) => backend === offered?.backend)?.untilBytes ?? webAssemblyFromBytes;
  const folded = [untilBytes]
    .filter((fromBytes) => fromBytes !== Number.POSITIVE_INFINITY)
    .flatMap((fromBytes) => foldingCandidate(specification, fromBytes))
    .find(isCorrect);
  const inUse = [offered, folded].filter((candidate) => candidate !== undefined);
  return {
    check: inUse.reduce<CheckOfRange>(byLength, tables),
    report: {
      inUse: [
        { backend: 'tables', fromBytes: 0 },
        ...inUse.map(({ backend, fromBytes }) => ({ backend, fromBytes })),
      ],
      refused,
    },
  };
}

function byLength(shorter: CheckOfRange, { fromBytes, check }: Candidate): CheckOfRange {
  if (fromBytes <= tablesBytes) return check; // saves a function call, which takes 5 ns
  return (data, start, end, previous) =>
    end - start < fromBytes ? shorter(data, start, end, previous) : check(data, start, end, previous);
}

function candidateOf({ backend, fromBytes, check }: BackendOffer): Candidate[] {
  if (check === undefined) return [];
  const ofRange: CheckOfRange = (data, start, end, previous) => {
    if (start === 0 && end === data.length && end <= callBytesMax) {
      return previous === 0 ? check(data) : check(data, previous); // one argument less saves 15 ns
    }
    let value = previous;
    for (let from = start; from < end; from += callBytesMax) {
      const bytes = Math.min(callBytesMax, end - from);
      value = check(new Uint8Array(data.buffer, data.byteOffset + from, bytes), value);
    }
    return value;
  };
  return [{ backend, fromBytes, check: ofRange }];
}

function foldingCandidate({ distances, tables }: CrcSpecification, fromBytes: number): Candidate[] {
  const folding = createFoldedDivision(distances, tables);
  if (folding === undefined) return [];
  return [
    {
      backend: 'webassembly',
      fromBytes,
      check: byLength(checkBy(tables), {
        backend: 'webassembly',
        fromBytes: folding.bytesMin,
        check: checkBy(folding.carry),
      }),
    },
  ];
}

/** Builds a CRC function from a polynomial division. The CRC is the bitwise complement of the remainder. */
function checkBy(carry: CarryRemainder): CheckOfRange {
  return (data, start, end, previous) => ~carry(data, start, end, ~previous) >>> 0;
}

/** Tests a CRC function with known values. Returns a description of the first wrong result. */
function errorOf(check: CheckOfRange, tables: CheckOfRange, checkOfDigits: number): string | undefined {
  const bytes = Uint8Array.from({ length: 18_000 }, (_, place) => (place * 151 + (place >> 4)) & 0xff);
  const digits = Uint8Array.from('123456789', (digit) => digit.charCodeAt(0));
  const part = bytes.subarray(3, 1500);
  try {
    const ofDigits = check(digits, 0, digits.length, 0);
    if (ofDigits !== checkOfDigits) return `it returns ${ofDigits} for 123456789 instead of ${checkOfDigits}`;
    for (const length of [0, 1, 15, 64, 255, 777, 1024, 4099, 17_990]) {
      for (const start of [0, 1, 8]) {
        const given = check(bytes, start, start + length, length);
        const expected = tables(bytes, start, start + length, length);
        if (given !== expected) return `it returns ${given} for ${length} test bytes instead of ${expected}`;
      }
    }
    const given = check(part, 0, part.length, 0xffff_ffff);
    const expected = tables(part, 0, part.length, 0xffff_ffff);
    return given === expected
      ? undefined
      : `it returns ${given} for a part of a buffer instead of ${expected}`;
  } catch (thrown) {
    return `it throws ${String(thrown)}`;
  }
}
