import { library } from '../../.config/tsup.preset.ts';
import { withoutBareImports } from '../../.config/tsup-plugins.ts';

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
  plugins: [withoutBareImports, ...(library().plugins ?? [])],
});
