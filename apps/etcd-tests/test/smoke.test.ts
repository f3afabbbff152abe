/** The quick part of the client's suite, on an embedded store of one member. */
import { startEmbedded } from './client/embedded-target.js';
import { describeClient } from './client/suite.js';

describeClient(() => startEmbedded(1), { isQuick: true });
