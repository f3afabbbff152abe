/** Finds out whether the process can open more files, in a way that works on every system. */
import { isShortage } from './system-errors.js';

/** Opens the null device up to `countMax` times at once, and closes it again. Returns how often, and any error. */
export function tryDescriptors(countMax: number): { readonly count: number; readonly error?: unknown } {
  if (typeof process !== 'object' || process.getBuiltinModule === undefined) return { count: countMax };
  const fs = process.getBuiltinModule('node:fs');
  const path = process.platform === 'win32' ? '\\\\.\\nul' : '/dev/null';
  const files: number[] = [];
  try {
    while (files.length < countMax) files.push(fs.openSync(path, 'r'));
    return { count: countMax };
  } catch (error) {
    // Another error, such as a missing permission, says nothing about descriptors.
    return { count: isShortage(error) ? files.length : countMax, error };
  } finally {
    for (const file of files) fs.closeSync(file);
  }
}
