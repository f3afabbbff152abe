/**
 * Looks up optional platform features at run time instead of importing them, so that the package also loads in a
 * browser. Each lookup returns `undefined` if the feature is missing. The results are not trusted; `crc-backends.ts`
 * tests them.
 */

/** An instance of a module that `moduleOf` created. */
export interface WasmInstance {
  /** Its memory. It never grows, so this view stays valid. */
  readonly memory: Uint8Array;
  /** The exported function. */
  readonly run: (...parameters: readonly number[]) => void;
}

/** A CRC function that can continue from an earlier CRC, as in `@node-rs/crc32` and `node:zlib`. */
export type ContinuedCheck = (data: Uint8Array, previous?: number) => number;

/** An incremental hash of `node:crypto`. */
export interface PlatformHash {
  /** Adds more bytes. */
  update(data: Uint8Array): unknown;
  /** Returns a copy of the hash with the same state. */
  copy(): PlatformHash;
  /** Returns the digest. No bytes can be added afterwards. */
  digest(): Uint8Array;
}

/**
 * Compiles and instantiates a module synchronously, so it must be small.
 *
 * @param module - The binary module.
 * @returns The instance, or `undefined` if WebAssembly or one of the used instructions is not supported or not allowed.
 */
export function instantiate(module: Uint8Array): WasmInstance | undefined {
  const webAssembly = member(globalThis, 'WebAssembly');
  const Module = member(webAssembly, 'Module');
  const Instance = member(webAssembly, 'Instance');
  if (typeof Module !== 'function' || typeof Instance !== 'function') return undefined;
  try {
    const exported = member(Reflect.construct(Instance, [Reflect.construct(Module, [module])]), 'exports');
    const buffer = member(member(exported, 'memory'), 'buffer');
    const run = member(exported, 'run');
    if (!(buffer instanceof ArrayBuffer) || !isFunctionOf<WasmInstance['run']>(run)) return undefined;
    return { memory: new Uint8Array(buffer), run };
  } catch {
    return undefined; // a content security policy forbids WebAssembly, or vector instructions are missing
  }
}

/**
 * Returns a function of the optional package `@node-rs/crc32`.
 *
 * @param name - Name of the function.
 * @returns The function, or `undefined` if the package is not installed or has no build for the platform.
 */
export function nativeCheck(name: 'crc32' | 'crc32c'): ContinuedCheck | undefined {
  const createRequire = member(builtinModule('node:module'), 'createRequire');
  if (typeof createRequire !== 'function') return undefined;
  try {
    const require: unknown = Reflect.apply(createRequire, undefined, [member(import.meta, 'url')]);
    if (typeof require !== 'function') return undefined;
    const check = member(Reflect.apply(require, undefined, ['@node-rs/crc32']), name);
    return isFunctionOf<ContinuedCheck>(check) ? check : undefined;
  } catch {
    return undefined;
  }
}

/** Returns `crc32` of `node:zlib`, which exists since Node.js 20.15 and 22.2. */
export function zlibCheck(): ContinuedCheck | undefined {
  const check = member(builtinModule('node:zlib'), 'crc32');
  return isFunctionOf<ContinuedCheck>(check) ? check : undefined;
}

/** Returns a function that creates SHA-256 hashes of `node:crypto`. */
export function platformSha256(): (() => PlatformHash) | undefined {
  const createHash = member(builtinModule('node:crypto'), 'createHash');
  if (!isFunctionOf<(algorithm: string) => PlatformHash>(createHash)) return undefined;
  return () => createHash('sha256');
}

/**
 * Emits a process warning, if the platform supports it.
 *
 * @param message - What is wrong and what is done instead.
 */
export function warn(message: string): void {
  const process = member(globalThis, 'process');
  const emitWarning = member(process, 'emitWarning');
  if (typeof emitWarning === 'function')
    Reflect.apply(emitWarning, process, [message, 'SynodIntegrityWarning']);
}

/** Returns a built-in module of Node.js without an import. Supported since Node.js 20.16 and 22.3. */
function builtinModule(id: string): unknown {
  const process = member(globalThis, 'process');
  const getBuiltinModule = member(process, 'getBuiltinModule');
  return typeof getBuiltinModule === 'function' ? Reflect.apply(getBuiltinModule, process, [id]) : undefined;
}

function member(owner: unknown, name: string): unknown {
  const hasMembers = (typeof owner === 'object' && owner !== null) || typeof owner === 'function';
  return hasMembers ? Reflect.get(owner, name) : undefined;
}

/**
 * Checks only that a value is a function. The signature is assumed from the platform's documentation; for CRCs the
 * self-test verifies the results.
 */
function isFunctionOf<Signature>(value: unknown): value is Signature {
  return typeof value === 'function';
}
