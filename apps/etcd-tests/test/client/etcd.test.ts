/** The client's suite on etcd itself. */
import { describeClient } from './suite.js';
import { startProcesses } from './target.js';

describeClient(() => startProcesses('etcd'), { program: 'etcd' });
