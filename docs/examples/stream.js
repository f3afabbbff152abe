import { machine } from 'synod';

const eventsMax = 200_000;

export const stream = machine({
  initial: {
    log: { next: 0, events: new Map() },
    sequences: new Map(), // the next sequence number of each producer
    starts: new Map(), // how often each producer has started
    consumers: new Map(), // the next position of each consumer, its epoch, and whether events are kept for it
  },
  commands: {
    startProducer({ sequences, starts }, producer) {
      starts.set(producer, (starts.get(producer) ?? 0) + 1);
      return { start: starts.get(producer), from: sequences.get(producer) ?? 0 };
    },
    publish({ log, sequences, starts }, { producer, start, sequence, data }) {
      if (start !== starts.get(producer)) throw new Error(`another ${producer} has started`);
      const expected = sequences.get(producer) ?? 0;
      if (sequence < expected) return; // a repetition
      if (sequence > expected) throw new Error(`event ${expected} of ${producer} is missing`);
      if (log.events.size >= eventsMax) throw new Error('the stream is full: a consumer is behind');
      sequences.set(producer, sequence + 1);
      log.events.set(log.next++, { producer, sequence, data });
    },
    subscribe({ log, consumers }, consumer, context) {
      const { offset = 0, epoch = context.epoch } = consumers.get(consumer) ?? {};
      consumers.set(consumer, { offset, epoch, isSubscribed: offset >= firstOf(log) });
      return { from: offset, epoch };
    },
    commit(state, { consumer, offset, epoch }, context) {
      if (epoch !== context.epoch) throw new Error('the offset is from before a restore');
      const saved = state.consumers.get(consumer);
      saved.offset = Math.max(saved.offset, offset);
      trim(state);
    },
    unsubscribe(state, consumer) {
      // The offset stays, so that a consumer that returns learns of the gap.
      if (state.consumers.has(consumer)) state.consumers.get(consumer).isSubscribed = false;
      trim(state);
    },
    beginRebuild({ log, consumers }, consumer) {
      consumers.get(consumer).isSubscribed = true; // keeps the events that arrive meanwhile
      return log.next;
    },
    endRebuild(state, { consumer, offset }, { epoch }) {
      state.consumers.set(consumer, { offset, epoch, isSubscribed: true });
      trim(state);
    },
  },
});

/** Deletes the events that all subscribed consumers have handled. */
function trim({ log, consumers }) {
  const subscribed = [...consumers.values()].filter(({ isSubscribed }) => isSubscribed);
  const end = Math.min(log.next, ...subscribed.map(({ offset }) => offset));
  for (let first = firstOf(log); first < end; first++) log.events.delete(first);
}

function firstOf(log) {
  return log.next - log.events.size;
}
