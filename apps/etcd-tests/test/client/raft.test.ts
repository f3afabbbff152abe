/** The client's suite on `synod etcd` with Raft. */
import { describeClient } from './suite.js';
import { startProcesses } from './target.js';

describeClient(() => startProcesses('raft'));
