/** Limits the calls that wait in one layer of a node, so that a flood of them cannot exhaust the heap. */
import { OverloadedError } from '../contracts/errors.js';
import { memoryShare } from './process-memory.js';

/** A waiting call takes about 4 KiB. Calls of one kind may take a quarter of the heap. */
const openCallsMax = Math.floor(memoryShare(1 / 8, Number.POSITIVE_INFINITY) / 4096);
/** All refused calls share one error, because a flood of errors would exhaust the heap too. */
let overload: OverloadedError | undefined;

/** Returns the error for a new call, if `openCalls` calls of its kind leave no room for it. */
export function floodRefusal(openCalls: number): OverloadedError | undefined {
  if (openCalls < openCallsMax) return undefined;
  overload ??= new OverloadedError(
    `${openCallsMax} calls are open, which is the maximum for this heap limit (--max-old-space-size)`,
  );
  return overload;
}
