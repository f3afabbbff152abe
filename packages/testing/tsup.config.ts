import { library } from '../../.config/tsup.preset.ts';

export default library({
  entry: {
    index: 'src/index.ts',
    'conformance/index': 'src/conformance/index.ts',
    'simulation/index': 'src/simulation/index.ts',
    'disk-faults': 'src/disk-faults.ts',
    processes: 'src/processes.ts',
    'scenarios/index': 'src/scenarios/index.ts',
  },
});
