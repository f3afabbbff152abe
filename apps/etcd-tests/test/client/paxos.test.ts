/** The client's suite on `synod etcd` with Multi-Paxos. */
import { describeClient } from './suite.js';
import { startProcesses } from './target.js';

describeClient(() => startProcesses('paxos'));
