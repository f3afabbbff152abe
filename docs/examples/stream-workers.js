// #region produce
/** Publishes the events of a source. `readBatches(from)` yields arrays of events, beginning with number `from`. */
export async function produce(node, producer, readBatches) {
  let sequence = await node.read((state) => state.sequences.get(producer) ?? 0);
  for await (const batch of readBatches(sequence))
    await Promise.all(batch.map((data) => node.commands.publish({ producer, sequence: sequence++, data })));
}
// #endregion produce

// #region consume
/** Passes each event to `handle`, and continues after the last committed offset when it is started again. */
export async function consume(node, consumer, handle) {
  const { from, epoch } = await node.commands.subscribe(consumer);
  for await (const { position, event } of node.events((state) => state.log, { from, epoch })) {
    await handle(event, position);
    const offset = position + 1;
    if (offset % 100 === 0) await node.commands.commit({ consumer, offset, epoch });
  }
}
// #endregion consume
