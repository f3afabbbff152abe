/** Observes which keys the code under test puts into hash tables. */
import { onTestFinished } from 'vitest';

/** Returns a list of the primitive keys that are added to any `Map` or `Set` until the test ends. */
export function recordKeys(): unknown[] {
  const keys: unknown[] = [];
  const { set } = Map.prototype;
  const { add } = Set.prototype;
  const record = (key: unknown) => {
    if (Object(key) !== key) keys.push(key);
    return key;
  };
  Map.prototype.set = function (key, value) {
    return set.call(this, record(key), value);
  };
  Set.prototype.add = function (key) {
    return add.call(this, record(key));
  };
  onTestFinished(() => {
    Map.prototype.set = set;
    Set.prototype.add = add;
  });
  return keys;
}
