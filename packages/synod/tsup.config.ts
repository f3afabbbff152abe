import { library } from '../../.config/tsup.preset.ts';
import { withoutBareImports } from '../../.config/tsup-plugins.ts';

export default library({
  entry: [
    'src/index.ts',
    'src/testing.ts',
    'src/main.ts',
    'src/server.ts',
    'src/client.ts',
    'src/internal.ts',
  ],
  plugins: [withoutBareImports, ...(library().plugins ?? [])],
});
