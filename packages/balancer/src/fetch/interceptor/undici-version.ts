/**
 * The check of undici's version. The package's peer range accepts any version, because npm would otherwise refuse to
 * install the balancer beside an older undici, even for a program that uses only `fetch`.
 */
import { InvalidArgumentError } from '@synod/core';

/**
 * Refuses an undici that is too old for the interceptor. A bundled program may have none to look at.
 *
 * @param importer - URL or path of the module whose `undici` is meant.
 * @throws InvalidArgumentError when its version is below 8.7.
 */
export function checkUndiciVersion(importer: string | URL): void {
  const installed = installedUndici(importer);
  if (installed === undefined) return;
  const { version, path } = installed;
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > 8 || (major === 8 && minor >= 7)) return;
  throw new InvalidArgumentError(
    `@synod/balancer/undici needs undici 8.7 or newer, but ${path} has ${version}: upgrade that copy, or use balancedFetch of @synod/balancer/fetch`,
  );
}

/** A workspace can have several copies of undici, so the error must say which one was found. */
function installedUndici(importer: string | URL): { version: string; path: string } | undefined {
  try {
    const load = process.getBuiltinModule('node:module').createRequire(importer);
    const path = load.resolve('undici/package.json');
    return { version: load(path).version, path };
  } catch {
    return undefined;
  }
}
