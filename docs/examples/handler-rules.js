import { randomUUID } from 'node:crypto';
import { CommandFailedError, machine } from 'synod';
import { play } from 'synod/testing';

class SeatTaken extends Error {}

const bookings = machine({
  initial: { seats: new Map() },
  commands: {
    book({ seats }, /** @type {string} */ seat, { log }) {
      if (seats.has(seat)) throw new SeatTaken(`${seat} is taken`);
      seats.set(seat, { ticket: randomUUID(), bookedAt: new Date() });
      log(seat, 'is booked');
    },
  },
});

const { commands } = play(bookings);
commands.book('A1');
try {
  commands.book('A1');
} catch (error) {
  if (error instanceof CommandFailedError && error.cause instanceof Error) console.log(error.cause.name);
}
