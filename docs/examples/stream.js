import { machine } from 'synod';

const eventsMax = 200_000;

export const stream = machine({
  initial: {
    log: { next: 0, events: new Map() },
    sequences: new Map(), // the next sequence number of each producer
    offsets: new Map(), // the next position of each consumer
  },
  commands: {
    publish({ log, sequences }, { producer, sequence, data }) {
      const expected = sequences.get(producer) ?? 0;
      if (sequence < expected) return; // a repetition
      if (sequence > expected) throw new Error(`event ${expected} of ${producer} is missing`);
      if (log.events.size >= eventsMax) throw new Error('the stream is full: a consumer is behind');
      sequences.set(producer, sequence + 1);
      log.events.set(log.next++, { producer, data });
    },
    subscribe({ log, offsets }, consumer, { epoch }) {
      if (!offsets.has(consumer)) offsets.set(consumer, log.next - log.events.size);
      return { from: offsets.get(consumer), epoch };
    },
    commit(state, { consumer, offset, epoch }, context) {
      if (epoch !== context.epoch) throw new Error('the offset is from before a restore');
      if (offset > state.offsets.get(consumer)) state.offsets.set(consumer, offset);
      trim(state);
    },
    unsubscribe(state, consumer) {
      state.offsets.delete(consumer);
      trim(state);
    },
  },
});

/** Deletes the events that all consumers have handled. */
function trim({ log, offsets }) {
  const end = Math.min(log.next, ...offsets.values());
  for (let first = log.next - log.events.size; first < end; first++) log.events.delete(first);
}
