import { machine } from 'synod';
import { play } from 'synod/testing';

const usage = machine({
  initial: { calls: new Map() },
  commands: {
    // Wrong: a node in Tokyo counts another hour than a node in London.
    countLocal({ calls }, _input, { now }) {
      const hour = new Date(now).getHours();
      calls.set(hour, (calls.get(hour) ?? 0) + 1);
    },
    count({ calls }, _input, { now, log }) {
      const hour = new Date(now).getUTCHours();
      calls.set(hour, (calls.get(hour) ?? 0) + 1);
      log('hour', hour, 'has', calls.get(hour), 'calls');
    },
  },
});

const { commands } = play(usage);
try {
  commands.countLocal();
} catch (error) {
  console.log(error instanceof Error ? error.message : error);
}
commands.count();
