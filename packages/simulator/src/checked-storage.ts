/** Checks that a storage keeps its contract while a node uses it. */
import type { NodeStorage } from '@synod/core';

/** Wraps a storage, and reports a save that is confirmed before an earlier one. */
export function checkingOrder(storage: NodeStorage, report: (message: string) => void): NodeStorage {
  const { incarnations, space, writeBytesMax } = storage;
  let started = 0;
  let confirmed = 0;
  return {
    incarnations,
    ...(space === undefined ? {} : { space }),
    ...(writeBytesMax === undefined ? {} : { writeBytesMax }),
    get writeCount() {
      return storage.writeCount ?? 0;
    },
    close: () => storage.close(),
    recover: () => storage.recover(),
    beginSnapshot: (meta) => storage.beginSnapshot(meta),
    openSnapshot: () => storage.openSnapshot(),
    save: (write) => {
      const number = ++started;
      const saved = storage.save(write);
      const check = () => {
        if (number < confirmed) report(`save ${confirmed} was confirmed before save ${number}`);
        confirmed = number;
      };
      // Ignore a rejection here, because the caller gets `saved` and handles it.
      saved.then(check, () => undefined);
      return saved;
    },
  };
}
