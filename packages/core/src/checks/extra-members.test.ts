import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { hasExtraMembers, isOfSubclass } from './extra-members.js';

const zoned = 'class extends Date { #zone = 9; get zone() { return this.#zone } }';

it.each([
  [false, '({ a: 1 })'],
  [false, 'Object.create(null)'],
  [false, 'Object.create(Object.create(null))'],
  [false, '[1, 2]'],
  [false, '/a/.exec("a")'],
  [false, 'new Date(0)'],
  [false, '(class extends Array {}).of(1, 2)'],
  [false, 'Object.defineProperty(new (class extends Date {})(0), "constructor", { value: Date })'],
  [false, 'new (class extends Date { setTime() { throw new TypeError() } })(0)'],
  [true, 'new (class extends Date { #zone; setZone(zone) { this.#zone = zone } })(0)'],
  [true, 'Object.create({ __proto__: null, inherited: 1 })'],
  [true, 'Object.assign(new Date(0), { zone: 9 })'],
  [true, '(class extends Array { total = 9 }).of(1, 2)'],
  [true, 'Object.defineProperty((class extends Array {}).of(1), "total", { value: 9 })'],
  [true, '(class extends Array { #total = 9; get total() { return this.#total } }).of(1)'],
  [true, 'new (class Date extends globalThis.Date { zone = 9 })(0)'],
  [true, `new (${zoned})(0)`],
  [true, `new (class extends (${zoned}) {})(0)`],
])('is %s for %s, in this realm and in another', (expected, code) => {
  const values: object[] = [new Function(`return ${code}`)(), runInNewContext(code)];
  expect(values.map(hasExtraMembers)).toEqual([expected, expected]);
});

it.each(['Map', 'Set', 'ArrayBuffer', 'DataView', 'Uint8Array', 'Float64Array'])(
  'tells a %s from a subclass of the same name, in this realm and in another',
  (name) => {
    const input = name === 'DataView' ? 'new ArrayBuffer(1)' : '';
    const code = `[new ${name}(${input}), new (class ${name} extends globalThis.${name} {})(${input})]`;
    const values: object[] = [...new Function(`return ${code}`)(), ...runInNewContext(code)];
    expect(values.map(isOfSubclass)).toEqual([false, true, false, true]);
  },
);
