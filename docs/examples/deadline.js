import { machine } from 'synod';
import { play } from 'synod/testing';

const auction = machine({
  initial: { endsAt: 0, highest: 0, isClosed: false },
  timers: {
    close(state) {
      state.isClosed = true;
    },
  },
  commands: {
    start(state, /** @type {number} */ endsAt, { at }) {
      state.endsAt = endsAt;
      at(endsAt, 'close', undefined);
    },
    bid(state, /** @type {number} */ amount, { now }) {
      if (state.isClosed || now >= state.endsAt) return 'too late';
      state.highest = Math.max(state.highest, amount);
      return 'accepted';
    },
  },
});

// The clock of `play` starts on 1 January 2000.
const game = play(auction);
game.commands.start(Date.parse('2000-01-01T12:00:00Z'));
console.log(game.commands.bid(10));
game.advance(12 * 3_600_000);
console.log(game.commands.bid(20), game.state.isClosed);
