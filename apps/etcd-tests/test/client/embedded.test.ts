/** The client's suite on an embedded store of three members. */
import { startEmbedded } from './embedded-target.js';
import { describeClient } from './suite.js';

describeClient(() => startEmbedded(3));
