import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: ['src/index.ts', 'src/fetch/index.ts', 'src/fetch/proxy/index.ts', 'src/fetch/undici.ts'],
});
