/** The options that hold tokens. They are checked without loading the code for HTTP. */
import { InvalidArgumentError } from '@synod/core';
import { checkTokenIsNoPath, emitWarning } from '@synod/core/toolkit';

const tokenLengthMin = 16;

/** Checks a token for HTTP requests, or a list of them. `name` is the name of the option. */
export function parseTokens(token: unknown, name: string): readonly string[] {
  const tokens: readonly unknown[] = Array.isArray(token) ? token : [token];
  const isValid = (each: unknown): each is string =>
    typeof each === 'string' && each.length >= tokenLengthMin && /^[!-~]+$/.test(each);
  if (tokens.every(isValid)) {
    checkTokenIsNoPath(typeof token === 'string' ? token : tokens, name, emitWarning);
    return tokens;
  }
  // The value is left out, because it is a secret.
  throw new InvalidArgumentError(
    `${name} must be a string of at least ${tokenLengthMin} ASCII characters without spaces, or a list of them: create one with "openssl rand -hex 16"`,
  );
}
