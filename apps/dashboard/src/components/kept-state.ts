/** State that outlasts its component, so that a tab has the same settings when the user returns to it. */
import { useState } from 'preact/hooks';

const kept = new Map<string, unknown>();

/** Works like `useState`, but keeps the value until the page is reloaded. Each use needs a `name` of its own. */
export function useKeptState<Value>(
  name: string,
  initial: () => Value,
): readonly [Value, (value: Value) => void] {
  if (!kept.has(name)) kept.set(name, initial());
  const [value, setValue] = useState(() => kept.get(name) as Value);
  function keep(next: Value): void {
    kept.set(name, next);
    setValue(() => next);
  }
  return [value, keep];
}
