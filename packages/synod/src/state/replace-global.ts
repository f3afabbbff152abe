/** Replaces functions of the platform while code of the application runs. */

/**
 * Replaces a property, unless the application has made it read-only. Code can keep a reference to the replacement,
 * which must therefore behave like the original afterwards.
 *
 * @returns A function that restores the property, unless the application has replaced it too.
 */
export function replaceGlobal(owner: object, name: string, replacement: unknown): () => void {
  const original = Reflect.get(owner, name);
  const isOwn = Object.hasOwn(owner, name);
  try {
    Reflect.set(owner, name, replacement);
  } catch {
    // A setter of the application has refused.
  }
  return () => {
    if (Reflect.get(owner, name) !== replacement) return;
    Reflect.set(owner, name, original);
    if (!isOwn) Reflect.deleteProperty(owner, name);
  };
}
