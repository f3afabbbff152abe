// Makes calls between source files faster in tests. Vitest turns each export into a getter, and each re-export into
// another one, which V8 cannot inline. This plugin replaces the getters by their values once a module has been evaluated.
// The values cannot change later, because there are no import cycles and files with `export let` are refused.
import type { Plugin } from 'vitest/config';

// Code that is appended to each module. Its last line uses the exports object as a prototype, which makes V8 convert
// the object from dictionary mode to fast properties.
const epilogue = `
for (const [name, value] of globalThis.Object.entries(__vite_ssr_exports__))
  globalThis.Object.defineProperty(__vite_ssr_exports__, name, { value, writable: true });
for (const _ in { __proto__: __vite_ssr_exports__ }) break;`;

/** The plugin, for `plugins` in the configuration of vitest. */
export const constantExports: Plugin = {
  name: 'constant-exports',
  enforce: 'post',
  transform(code, id) {
    if (!id.endsWith('.ts')) return undefined;
    if (/^export let /m.test(code))
      this.error('tests would not see changes of an exported variable: export a function');
    return { code: code + epilogue, map: null };
  },
};
