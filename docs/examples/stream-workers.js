// #region produce
/** Publishes the events of a source. `readBatches(from)` yields arrays of events, beginning with number `from`. */
export async function produce(node, producer, readBatches) {
  const { start, from } = await node.commands.startProducer(producer);
  let sequence = from;
  const publish = (data) => node.commands.publish({ producer, start, sequence: sequence++, data });
  for await (const batch of readBatches(from)) await Promise.all(batch.map(publish));
}
// #endregion produce

// #region consume
/** Passes each event to `handle`, from the last committed offset on, until `signal` is aborted. */
export async function consume(node, consumer, handle, signal) {
  const { from, epoch } = await node.commands.subscribe(consumer, { signal });
  let handled = from;
  let committed = from;
  async function commit() {
    const offset = handled;
    if (offset > committed) await node.commands.commit({ consumer, offset, epoch });
    committed = Math.max(committed, offset);
  }
  const tryCommit = () => commit().catch(({ message }) => console.warn(`offset not committed: ${message}`));

  const timer = setInterval(() => void tryCommit(), 1000); // for a quiet stream
  try {
    for await (const { position, event } of node.events((state) => state.log, { from, epoch, signal })) {
      await handle(event, position);
      handled = position + 1;
      if (handled - committed >= 100) await commit();
    }
  } finally {
    clearInterval(timer);
    await tryCommit();
  }
}
// #endregion consume

// #region rebuild
export async function consumeOrRebuild(node, consumer, { handle, rebuild }, signal) {
  while (!signal.aborted) {
    try {
      return await consume(node, consumer, handle, signal);
    } catch (error) {
      if (error.code !== 'EVENTS_TRIMMED' && error.code !== 'EVENTS_RESTORED') throw error;
    }
    const offset = await node.commands.beginRebuild(consumer, { signal });
    await rebuild();
    await node.commands.endRebuild({ consumer, offset }, { signal });
  }
}
// #endregion rebuild

// #region takeover
// CREATE TABLE bills (producer text, sequence bigint, data text, PRIMARY KEY (producer, sequence))
export function billOnLeader(node, database) {
  const insert = 'INSERT INTO bills VALUES ($1, $2, $3) ON CONFLICT (producer, sequence) DO NOTHING';
  const handle = ({ producer, sequence, data }) => database.query(insert, [producer, sequence, data]);
  return node.whileLeading(({ signal }) => consume(node, 'bills', handle, signal));
}
// #endregion takeover
