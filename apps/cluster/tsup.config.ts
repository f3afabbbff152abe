// A node starts from one bundle, and the other commands from another, because finding and linking a hundred modules takes
// longer than starting a node. Both contain the packages of this repository that they need.
// Packages of other projects stay dependencies, so that users can audit and update them.
import { readFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'esbuild';
import { library } from '../../.config/tsup.preset.ts';
import {
  httpWithoutImport,
  inOneFile,
  requiredNodeVersion,
  withoutDocstrings,
} from '../../.config/tsup-plugins.ts';

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const { dependencies, peerDependencies } = JSON.parse(readFileSync(here('package.json'), 'utf8'));

/** Loads a dependency when a command needs it. An import statement would move to the top of the file, and always run. */
const lazyDependencies: Plugin = {
  name: 'lazy-dependencies',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[^./]/ }, ({ path, kind }) => {
      if (kind === 'entry-point' || isAbsolute(path) || /^(node:|@synod\/|synod$)/.test(path))
        return undefined;
      const name = path.split('/', path.startsWith('@') ? 2 : 1).join('/');
      if (!(name in dependencies || name in peerDependencies))
        throw new Error(`the program needs ${path}: add it to the dependencies of @synod/cluster`);
      return kind === 'import-statement' ? { path, namespace: 'lazy' } : { path, external: true };
    });
    onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => ({
      contents: `module.exports = require('${path}');`,
    }));
  },
};

/** Keeps what `main.ts` imports in files of their own. */
const separateBundles: Plugin = {
  name: 'separate-bundles',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/(server|tools)\.js$/ }, ({ path, importer }) =>
      importer === here('src/main.ts') ? { path, external: true } : undefined,
    );
  },
};

const bundle = library({
  noExternal: [/./],
  banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
  plugins: [withoutDocstrings, httpWithoutImport, requiredNodeVersion],
  esbuildOptions(options) {
    options.conditions = ['@synod/source'];
  },
});
const singleFiles = {
  main: 'src/main.ts',
  tools: 'src/tools.ts',
  'fault-agent': 'src/local/fault-agent.ts',
  'demo-worker': 'src/local/demo-worker.ts',
};

export default [
  {
    ...bundle,
    entry: ['src/server.ts'],
    // The two builds run at the same time.
    clean: ['!**/*.d.ts', ...Object.keys(singleFiles).map((name) => `!${name}.js`)],
    esbuildPlugins: [lazyDependencies, inOneFile(['src/server.ts'])],
    // The gateway serves the dashboard from this package, so that one installed package is all a user needs.
    onSuccess: () => cp(here('../dashboard/dist'), here('dist/dashboard'), { recursive: true }),
  },
  {
    ...bundle,
    entry: singleFiles,
    clean: false,
    splitting: false,
    esbuildPlugins: [lazyDependencies, separateBundles],
  },
];
