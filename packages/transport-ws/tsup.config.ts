import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: {
    index: 'src/index.ts',
    certificates: 'src/certificates.ts',
    client: 'src/client.ts',
    portable: 'src/portable.ts',
    // The user's runtime or bundler chooses one of these two, through `imports` in package.json.
    'browser-platform': 'src/clients/client/browser-platform.ts',
    'node-platform': 'src/clients/client/node-platform.ts',
  },
  external: ['#client-platform'],
  plugins: [
    {
      // esbuild imports some chunks only for their side effects. They have none, so a user's bundler would warn of that.
      name: 'without-bare-imports',
      renderChunk: (code) => ({ code: code.replace(/^import "\.\/chunk-\w+\.js";\n/gm, '') }),
    },
    ...(library().plugins ?? []),
  ],
});
