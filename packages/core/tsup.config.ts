import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: {
    index: 'src/index.ts',
    'engine-parts/index': 'src/engine-parts/index.ts',
    toolkit: 'src/toolkit.ts',
    'memory/index': 'src/memory/index.ts',
    'recording/index': 'src/recording/index.ts',
  },
});
