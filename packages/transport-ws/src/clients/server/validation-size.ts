/**
 * Estimates the memory that a schema takes for an input. Zod, Valibot and ArkType collect all issues, so the estimate is
 * that of an input in which everything is wrong. For a large input, a schema is made to stop early if it can.
 */
import { gapBytesOf, type Schema } from '@synod/core/toolkit';
import { isPlainObject } from '../../calls/call-values.js';
import { earlyStopOf } from './early-stop.js';

/** Memory of one issue. Zod, Valibot and ArkType were measured at 260 to 670 bytes. */
const issueBytes = 640;
/** Even an empty object is charged this many issues, because each field that it lacks is one. */
const objectIssuesMin = 8;
/** An input that is charged more issues than this is large. The caller of a smaller one, such as a form, wants them all. */
const collectedIssuesMax = 1000;

/** How an input is validated, and the memory that this takes, in bytes. */
export interface Validation<Output> {
  /** The schema to run. */
  readonly schema: Schema<Output, unknown>;
  /** The memory of the issues, which are dropped when the validation ends. */
  readonly issuesBytes: number;
  /** What the schema's output can take beyond the input, because a copy of `{ 1000: 0 }` takes 12 kB. */
  readonly gapBytes: number;
}

/** Returns the validation of an input, without running it. */
export function validationOf<Output>(schema: Schema<Output, unknown>, input: unknown): Validation<Output> {
  const { memberCount, missingCount, gapBytes } = count(input);
  const issues = memberCount + missingCount;
  const early = issues > collectedIssuesMax ? earlyStopOf(schema) : undefined;
  if (early === undefined) return { schema, issuesBytes: issues * issueBytes, gapBytes };
  return { schema: early.schema, issuesBytes: (early.mayVisitAll ? memberCount : 1) * issueBytes, gapBytes };
}

/** Counts the members of an input, the fields that its objects may lack, and their gaps. */
function count(input: unknown): { memberCount: number; missingCount: number; gapBytes: number } {
  let memberCount = 1;
  let missingCount = 0;
  let gapBytes = 0;
  // A set, because a handler can pass a value of its own, which may have cycles.
  const values = new Set([input]);
  for (const value of values) {
    let members: readonly unknown[] = [];
    if (Array.isArray(value)) members = value;
    else if (value instanceof Set) members = [...value];
    else if (value instanceof Map) members = [...value].flat();
    else if (isPlainObject(value)) {
      members = Object.values(value);
      missingCount += Math.max(0, objectIssuesMin - members.length);
      gapBytes += gapBytesOf(Object.keys(value));
    }
    memberCount += members.length;
    for (const member of members) if (typeof member === 'object') values.add(member);
  }
  return { memberCount, missingCount, gapBytes };
}
