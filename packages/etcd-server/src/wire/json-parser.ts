/**
 * Parses JSON (RFC 8259) in short steps, between which other work can run. `JSON.parse` cannot be interrupted, takes
 * hundreds of milliseconds for crafted field names, and rounds the 64-bit lease ids that clients send as numbers.
 */
import type { Steps } from '@synod/core';
import { tooManyOperations } from '@synod/etcd-client/internal/wire';
import { isStepFull } from '@synod/node/internal/tasks';

/** Texts up to this length can go to the faster `JSON.parse`, which takes at most about a millisecond for them. */
const shortLengthMax = 4096;
/** Limits the use of the stack. Only transactions can be nested deeply. */
const depthMax = 1000;
/** A number, a literal or any other character. The token is empty at the end of the text. */
const tokenPattern = /[ \t\r\n]*([-+.\w]+|.?)/sy;
/** Matches a string in parts, because millions of escapes in one match would need a large stack for backtracking. */
const stringPattern = /(?:[ !#-[\]-\uffff]+|\\.){1,1000}/y;

/**
 * Parses a JSON text. Integers of 16 to 20 digits become strings, so that they are not rounded. A field may be dropped
 * if its name cannot occur in an etcd message.
 *
 * @throws Error when the text is malformed or nested too deeply.
 */
export function* parseJsonInSteps(text: string): Steps<unknown> {
  if (text.length <= shortLengthMax && !/\d{16}/.test(text)) return JSON.parse(text);
  const tokens = new Tokens(text);
  const value = yield* readValue(tokens, 0);
  tokens.expect('');
  return value;
}

function* readValue(tokens: Tokens, depth: number): Steps<unknown> {
  if (depth > depthMax) throw tooManyOperations();
  if (isStepFull(tokens.current.length)) yield;
  if (tokens.skip('[')) {
    const list: unknown[] = [];
    while (!tokens.skip(']')) {
      if (list.length > 0) tokens.expect(',');
      list.push(yield* readValue(tokens, depth + 1));
    }
    return list;
  }
  if (!tokens.skip('{')) return tokens.scalar();
  // Use an object without a prototype, so that V8 does not create a hidden class for each sequence of field names.
  const object: Record<string, unknown> = Object.create(null);
  for (let count = 0; !tokens.skip('}'); count++) {
    if (count > 0) tokens.expect(',');
    if (!tokens.current.startsWith('"')) throw tokens.unexpected();
    if (isStepFull(tokens.current.length)) yield;
    const name = String(tokens.scalar());
    tokens.expect(':');
    const value = yield* readValue(tokens, depth + 1);
    // Drop names of an invalid form. An attacker could choose numeric or very long names whose hashes collide.
    if (/^[a-z]\w{0,63}$/i.test(name)) object[name] = value;
  }
  return object;
}

class Tokens {
  current = '';
  readonly #text: string;
  #end = 0;

  constructor(text: string) {
    this.#text = text;
    this.skip('');
  }

  /** Advances if the current token is the given one, and returns whether it was. */
  skip(token: string): boolean {
    if (this.current !== token) return false;
    tokenPattern.lastIndex = this.#end;
    this.current = tokenPattern.exec(this.#text)?.[1] ?? '';
    this.#end = tokenPattern.lastIndex;
    if (this.current === '"') this.#completeString();
    return true;
  }

  expect(token: string): void {
    if (!this.skip(token)) throw this.unexpected();
  }

  /** Reads a string, a number or a literal. */
  scalar(): unknown {
    const token = this.current;
    this.skip(token);
    if (token.startsWith('"') && !token.includes('\\')) return token.slice(1, -1);
    return /^-?[1-9]\d{15,19}$/.test(token) ? token : JSON.parse(token);
  }

  unexpected(): Error {
    return new SyntaxError(`unexpected token in JSON at position ${this.#end - this.current.length}`);
  }

  #completeString(): void {
    const start = this.#end - 1;
    stringPattern.lastIndex = this.#end;
    while (stringPattern.test(this.#text)) this.#end = stringPattern.lastIndex;
    if (this.#text[this.#end++] !== '"') throw this.unexpected();
    this.current = this.#text.slice(start, this.#end);
  }
}
