import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: ['src/index.ts', 'src/testing.ts', 'src/client.ts', 'src/main.ts'],
  esbuildPlugins: [
    {
      // esbuild would drop the import of this module in src/index.ts as unused.
      name: 'keep-timers',
      setup: (build) =>
        build.onResolve({ filter: /^node:timers$/ }, () => ({ external: true, sideEffects: true })),
    },
  ],
});
