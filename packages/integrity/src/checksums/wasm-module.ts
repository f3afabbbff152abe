/**
 * A minimal encoder for the WebAssembly binary format (W3C, "WebAssembly Core Specification 2.0", chapter 5). It
 * assembles small loops at run time, so that the repository contains readable source instead of a binary.
 */

/** Bytes of one or more instructions. */
export type Code = readonly number[];

const i32 = 0x7f;

/** The supported instructions, named after the specification. `offset` and constants are from 0 to 2^31 - 1. */
export const op = {
  localGet: (local: number): Code => [0x20, ...unsigned(local)],
  localSet: (local: number): Code => [0x21, ...unsigned(local)],
  localTee: (local: number): Code => [0x22, ...unsigned(local)],
  i32Const: (value: number): Code => [0x41, ...signed(value)],
  i32Add: [0x6a],
  i32Sub: [0x6b],
  i32LessUnsigned: [0x49],
  loop: [0x03, 0x40],
  /** Jumps to the start of the innermost loop if the top of the stack is not 0. */
  branchIf: [0x0d, 0],
  end: [0x0b],
  v128Load: (offset: number): Code => [0xfd, 0x00, 0, ...unsigned(offset)],
  v128Store: (offset: number): Code => [0xfd, 0x0b, 0, ...unsigned(offset)],
  v128Xor: [0xfd, ...unsigned(0x51)],
} as const;

/**
 * Encodes a module that exports one function, `run`, and one memory, `memory`. The function returns nothing.
 *
 * @param parameters - Number of parameters of the function, of type i32. They are its first locals.
 * @param locals - Number of further locals, of type i32.
 * @param pages - Size of the memory in pages of 64 KiB.
 * @param instructions - The body, without its last `end`.
 */
export function moduleOf(
  parameters: number,
  locals: number,
  pages: number,
  instructions: readonly Code[],
): Uint8Array {
  const functionType = [0x60, ...vector(Array.from({ length: parameters }, () => [i32])), ...vector([])];
  const body = [...vector([[...unsigned(locals), i32]]), ...instructions.flat(), ...op.end];
  return Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0], // magic and version
    ...section(1, vector([functionType])),
    ...section(3, vector([[0]])),
    ...section(5, vector([[0, ...unsigned(pages)]])),
    ...section(
      7,
      vector([
        [...name('memory'), 2, 0],
        [...name('run'), 0, 0],
      ]),
    ),
    ...section(10, vector([[...unsigned(body.length), ...body]])),
  ]);
}

function section(id: number, content: Code): Code {
  return [id, ...unsigned(content.length), ...content];
}

function vector(items: readonly Code[]): Code {
  return [...unsigned(items.length), ...items.flat()];
}

function name(text: string): Code {
  return vector(Array.from(text, (letter) => [letter.charCodeAt(0)]));
}

/** Encodes an unsigned LEB128 integer, seven bits per byte. */
function unsigned(value: number): Code {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

/** Encodes a non-negative number as signed LEB128. The highest bit of the last group is the sign, so it must be 0. */
function signed(value: number): Code {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signed(value >>> 7)];
}
