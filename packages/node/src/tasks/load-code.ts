/** Loads code on demand, without lasting harm if the process has no file descriptors left. */
import { SynodError } from '@synod/core';
import { tryDescriptors } from './free-descriptors.js';
import { isShortage, typedSystemError } from './system-errors.js';

const loaded = new Set<string>();

/**
 * Runs a dynamic import only while file descriptors are free, because Node.js never repeats an import that has failed.
 *
 * @param what - Names the code. Once it is loaded, later calls with this name skip the check for free descriptors. Two
 * packages that import the same code must use different names, because Node.js opens files to resolve each package's
 * import.
 * @param descriptors - How many files the import may open at once.
 * @throws SynodError `SYSTEM_REFUSED`, which is retryable unless the descriptors ran out during the import.
 */
export async function loadCode<Module>(
  what: string,
  load: () => Promise<Module>,
  descriptors = 32,
): Promise<Module> {
  const error = loaded.has(what) ? undefined : tryDescriptors(descriptors).error;
  if (isShortage(error)) throw typedSystemError(error, what);
  const module = await load().catch((cause: unknown) => {
    // A shortage can look like another error, so test again. Without a free descriptor, Node.js cannot open
    // package.json and reports the package as missing.
    if (!isShortage(cause) && !isShortage(tryDescriptors(descriptors).error)) throw cause;
    const message = `${what} cannot be loaded (${Object(cause).message}): raise ulimit -n and restart the process, because Node.js remembers a failed import`;
    throw new SynodError({ code: 'SYSTEM_REFUSED', message, cause });
  });
  loaded.add(what);
  return module;
}
