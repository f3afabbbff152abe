import { copyFile } from 'node:fs/promises';
import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: {
    index: 'src/index.ts',
    certificates: 'src/certificates.ts',
    client: 'src/client.ts',
    portable: 'src/portable.ts',
    // The user's runtime or bundler chooses one of these two, through `imports` in package.json.
    'browser-platform': 'src/client/browser-platform.ts',
    'node-platform': 'src/client/node-platform.ts',
  },
  external: ['#client-platform'],
  // devalue is only an ES module, which Jest cannot load, and its version decides our wire format.
  noExternal: ['devalue'],
  // pnpm packs our own license only if no other file has that word in its name.
  onSuccess: () => copyFile('node_modules/devalue/LICENSE', 'dist/devalue-notice.txt'),
});
