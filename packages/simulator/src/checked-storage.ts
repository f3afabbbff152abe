/** Checks that a storage keeps its contract while a node uses it. */
import type { NodeStorage } from '@synod/core';

/** Wraps a storage, and reports a save that is confirmed before an earlier one of its group. */
export function checkingOrder(storage: NodeStorage, report: (message: string) => void): NodeStorage {
  const { incarnations, space, writeBytesMax } = storage;
  return {
    incarnations,
    ...(space === undefined ? {} : { space }),
    ...(writeBytesMax === undefined ? {} : { writeBytesMax }),
    get writeCount() {
      return storage.writeCount ?? 0;
    },
    close: () => storage.close(),
    group: (group) => {
      const own = storage.group(group);
      let started = 0;
      let confirmed = 0;
      return {
        group,
        recover: () => own.recover(),
        beginSnapshot: (meta) => own.beginSnapshot(meta),
        openSnapshot: () => own.openSnapshot(),
        save: (write) => {
          const number = ++started;
          const saved = own.save(write);
          const check = () => {
            if (number < confirmed)
              report(`save ${confirmed} of group ${group} was confirmed before save ${number}`);
            confirmed = number;
          };
          // The runtime handles a rejection.
          saved.then(check, () => undefined);
          return saved;
        },
      };
    },
  };
}
