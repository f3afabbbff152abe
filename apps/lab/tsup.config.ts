import { library } from '../../.config/tsup.preset.ts';

export default library({
  plugins: [],
  entry: {
    main: 'src/main.ts',
    // These programs run as separate processes. They are next to each other in dist, so that the benchmarks find them.
    'transport-process': 'src/bench/transport-process.ts',
    'idle-server-process': 'src/bench/idle-server-process.ts',
    'web-process': 'src/bench/web-process.ts',
    'call-process': 'src/bench/calls/call-process.ts',
    'proxy-process': 'src/bench/packages/proxy-process.ts',
    'library-process': 'src/etcd/library-process.ts',
    'simulate-worker': 'src/simulate/worker.ts',
  },
});
