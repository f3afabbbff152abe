import { randomUUID } from 'node:crypto';
import { CommandFailedError, machine } from 'synod';
import { play } from 'synod/testing';

class InvalidSeat extends Error {}

const bookings = machine({
  initial: { seats: new Map() },
  commands: {
    book({ seats }, /** @type {string} */ seat, { log }) {
      if (!/^[A-Z]\d+$/.test(seat)) throw new InvalidSeat(`${seat} is not a seat`);
      if (seats.has(seat)) return 'taken'; // an expected outcome, and no error
      seats.set(seat, { ticket: randomUUID(), bookedAt: new Date() });
      log(seat, 'is booked');
      return 'booked';
    },
  },
});

const { commands } = play(bookings);
console.log(commands.book('A1'));
console.log(commands.book('A1'));
try {
  commands.book('stage');
} catch (error) {
  if (error instanceof CommandFailedError && error.cause instanceof Error) console.log(error.cause.name);
}
