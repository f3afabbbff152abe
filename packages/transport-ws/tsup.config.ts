import { copyFile } from 'node:fs/promises';
import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: ['src/index.ts', 'src/certificates.ts', 'src/portable.ts'],
  // devalue is only an ES module, which Jest cannot load, and its version decides our wire format.
  noExternal: ['devalue'],
  // pnpm packs our own license only if no other file has that word in its name.
  onSuccess: () => copyFile('node_modules/devalue/LICENSE', 'dist/devalue-notice.txt'),
});
