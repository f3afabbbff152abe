import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: ['src/index.ts', 'src/testing.ts', 'src/main.ts', 'src/server.ts', 'src/client.ts'],
});
