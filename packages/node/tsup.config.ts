import { library } from '../../.config/tsup.preset.ts';
import { inOneFile } from '../../.config/tsup-plugins.ts';

export default library({
  entry: ['src/index.ts', 'src/internal.ts', 'src/backup.ts', 'src/system.ts', 'src/tasks/index.ts'],
  esbuildPlugins: [inOneFile(['src/index.ts', 'src/tasks/index.ts'], 'src/tasks/index.ts')],
});
