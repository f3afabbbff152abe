/**
 * Estimates the memory that a schema takes for an input. Standard Schema has no way to stop at the first issue, and Zod,
 * Valibot and ArkType collect all of them. So the estimate is that of an input in which everything is wrong.
 */
import { gapBytesOf } from '@synod/core/toolkit';
import { isPlainObject } from '../../calls/call-values.js';

/** Memory of one issue. Zod, Valibot and ArkType were measured at 260 to 670 bytes. */
const issueBytes = 640;
/** Even an empty object is charged this many issues, because each field that it lacks is one. */
const objectIssuesMin = 8;

/** The memory of a validation, in bytes. */
export interface ValidationSize {
  /** That of the issues, which are dropped when the validation ends. */
  readonly issuesBytes: number;
  /** What the schema's output can take beyond the input, because a copy of `{ 1000: 0 }` takes 12 kB. */
  readonly gapBytes: number;
}

/**
 * Returns the memory of the validation of an input.
 *
 * @param isTooLarge - Ends the count early, so that the count itself takes little memory.
 */
export function validationSizeOf(input: unknown, isTooLarge: (bytes: number) => boolean): ValidationSize {
  let issues = 1;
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
      issues += Math.max(0, objectIssuesMin - members.length);
      gapBytes += gapBytesOf(Object.keys(value));
    }
    issues += members.length;
    if (isTooLarge(issues * issueBytes + gapBytes)) break;
    for (const member of members) if (typeof member === 'object') values.add(member);
  }
  return { issuesBytes: issues * issueBytes, gapBytes };
}
