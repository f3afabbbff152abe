import { library } from '../../.config/tsup.preset.ts';

export default library({ entry: ['src/index.ts', 'src/internal.ts', 'src/wire/index.ts'] });
