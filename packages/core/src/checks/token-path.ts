/** Detects a token that is the path of the file with the secret. Such a path is easy to guess. */
import { InvalidArgumentError } from '../errors.js';

/** The part of `process` that this file uses. Only a check accesses it, so this module also loads in a browser. */
declare const process: {
  getBuiltinModule(name: 'node:fs'): { statSync(path: string): { isFile(): boolean } };
};

/** The options that have caused a warning. A node checks its options more than once. */
const warned = new Set<string>();

/**
 * Checks the token by which a server admits others. A path in a list only causes a warning, because a cluster that has
 * used it needs such a list to change its token. No message contains a token.
 *
 * @param option - Name of the option.
 * @param warn - Receives the warning, once in a process for each option.
 * @throws InvalidArgumentError when a single token names a regular file.
 */
export function checkTokenIsNoPath(
  token: string | readonly string[],
  option: string,
  warn: (message: string) => void,
): void {
  if (![token].flat().some(namesFile)) return;
  const problem = 'the path of a file, which others can guess';
  if (typeof token === 'string')
    throw new InvalidArgumentError(
      `${option} is ${problem}: pass the content of the file. If others already use the path as their token, list both until they have changed it`,
    );
  if (!warned.has(option)) warn(`${option} lists ${problem}: replace it with a random secret`);
  warned.add(option);
}

function namesFile(token: string): boolean {
  // Windows would take the start of such a secret for a host name, and send it to the network.
  if (/^[\\/]{2}/.test(token)) return false;
  try {
    return process.getBuiltinModule('node:fs').statSync(token).isFile();
  } catch {
    // The error contains the token, for example if it is too long for a path, or if permissions forbid the call.
    return false;
  }
}
