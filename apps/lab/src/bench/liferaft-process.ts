/**
 * Program that measures @markwylde/liferaft. Prints the commits per second (nothing if the measurement fails) and exits
 * immediately.
 */
import { runLifeRaft } from './liferaft-peer.js';

const [durationMs = '3000', commandBytes = '64'] = process.argv.slice(2);
const commitsPerSecond = await runLifeRaft(Number(durationMs), Number(commandBytes));
process.stdout.write(String(commitsPerSecond ?? ''), () => process.exit(0));
