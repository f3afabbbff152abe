/** Tells a refused start of an engine from a crash. */
import { isSynodError } from '@synod/core';

/** Returns whether a function refuses its options. Other errors are thrown. */
export function isRefused(start: () => unknown): boolean {
  try {
    start();
    return false;
  } catch (error) {
    if (isSynodError(error) && error.code === 'INVALID_ARGUMENT') return true;
    throw error;
  }
}
