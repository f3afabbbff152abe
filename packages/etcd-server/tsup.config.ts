import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: [
    'src/index.ts',
    'src/http/index.ts',
    'src/internal.ts',
    'src/http/internal.ts',
    'src/embedded/embedded-store.ts',
    'src/main.ts',
  ],
});
