/** Planted bugs in the write-ahead log. The simulation of the runtime must find them. */
import { bugsIn, type PlantedBug } from './planted-bug.js';

const inWal = bugsIn<typeof import('@synod/storage-wal/portable')>(
  '@synod/storage-wal',
  'portable.ts',
  ({ openWal }) => ({ openWal }),
);

const put = 'await this.#put(batch, this.#zerosAfter(batch.length));\n';
const appended = `${put}    await this.#file.dataSync();`;

/** All planted bugs in the storage. */
export const storageBugs: readonly PlantedBug[] = [
  inWal('short-log-accepted', 'takes a log that has lost its end for a complete one (once in Synod)', {
    file: 'storage-wal/log/recovery.ts',
    from: 'if (found >= nextBatch) return;',
    to: 'if (found >= 0) return;',
  }),
  inWal('damage-forgotten', 'salvages a damaged log, and starts on it as if it were complete', {
    file: 'storage-wal/salvage.ts',
    from: 'await writeMark(fileSystem, damagedMark, reason);',
    to: '',
  }),
  inWal('no-data-sync', 'acknowledges a write before it is synced (Pillai and others, OSDI 2014)', {
    file: 'storage-wal/log/segment-chain.ts',
    from: appended,
    to: put,
  }),
  inWal('sync-not-awaited', 'acknowledges a write while its sync is in progress', {
    file: 'storage-wal/log/segment-chain.ts',
    from: appended,
    to: `${put}    this.#file.dataSync().catch(() => undefined);`,
  }),
  inWal('failed-sync-ignored', 'continues after a failed sync (fsyncgate; Rebello and others, ATC 2020)', {
    file: 'storage-wal/log/segment-chain.ts',
    from: appended,
    to: `${put}    await this.#file.dataSync().catch(() => undefined);`,
  }),
  inWal(
    'segment-name-not-synced',
    'does not sync the directory after it created a segment (Pillai and others, OSDI 2014)',
    {
      file: 'storage-wal/log/segment-chain.ts',
      from: 'await file.close();\n  }\n  await fileSystem.syncDirectory(walDirectory);',
      to: 'await file.close();\n  }',
    },
    {
      file: 'storage-wal/log/segment-chain.ts',
      from: 'await fileSystem.rename(path + preparedSuffix, path);\n  await fileSystem.syncDirectory(walDirectory);',
      to: 'await fileSystem.rename(path + preparedSuffix, path);',
    },
  ),
  inWal('checksum-not-checked', 'accepts a record with a wrong checksum (Ganesan and others, FAST 2017)', {
    file: 'integrity/frame.ts',
    from: 'const payload = verifiedPayloadOf(bytes, offset);',
    to: 'const payload = payloadOf(bytes, offset);',
  }),
  inWal(
    'tail-cut-at-damage',
    'treats corruption in the middle of the log as a torn tail (FAST 2018, §3.3)',
    {
      file: 'storage-wal/log/recovery.ts',
      from: 'if (whole !== undefined) {',
      to: 'if (whole === -1) {',
    },
    {
      file: 'storage-wal/log/recovery.ts',
      from: 'if (reason !== undefined)',
      to: "if (reason === '')",
    },
  ),
  inWal('tail-cut-too-far', 'truncates the last complete batch together with the torn one', {
    file: 'storage-wal/log/recovery.ts',
    from: 'this.#tornTail = { file, offset, bytes',
    to: 'this.#tornTail = { file, offset: this.#lastBatch?.offset ?? offset, bytes',
  }),
  inWal(
    'tail-kept',
    'keeps a torn tail and appends after it',
    {
      file: 'storage-wal/open-wal.ts',
      from: 'if (end !== undefined) await file.truncate(end);',
      to: '',
    },
    {
      file: 'storage-wal/log/recovery.ts',
      from: 'lengthBytes: offset });',
      to: 'lengthBytes: this.#tornTail === undefined ? offset : this.#fileBytes });',
    },
  ),
  inWal('snapshot-not-synced', 'renames a snapshot before its bytes are durable (Chidambaram, SOSP 2013)', {
    file: 'storage-wal/snapshots/snapshot-writer.ts',
    from: 'await file.dataSync();',
    to: '',
  }),
  inWal('snapshot-name-not-synced', 'acknowledges a snapshot before its name is durable', {
    file: 'storage-wal/snapshots/snapshot-writer.ts',
    from: 'await fileSystem.syncDirectory(directoryOf(path));',
    to: '',
  }),
  inWal('identity-not-synced', 'replaces the identity file before its bytes are durable', {
    file: 'storage-wal/files/file-operations.ts',
    from: 'await file.dataSync();',
    to: '',
  }),
  inWal('old-segment-too-early', 'deletes old segments before the new start of the log is durable', {
    file: 'storage-wal/log/segment-compactor.ts',
    from: 'await chain.append(this.#writer);\n    if (state !== undefined) locations.apply(state, chain.last);\n',
    to: '',
  }),
  inWal('unsynced-recovered', 'relies on recovered data without syncing it', {
    file: 'storage-wal/open-wal.ts',
    from: 'if (log.end?.isClosed !== true) await resyncLastBatch(fileSystem, log, last?.sequence ?? 1);',
    to: '',
  }),
  inWal('held-write-overtaken', 'lets later writes overtake a write that is waiting for disk space', {
    file: 'storage-wal/log/group-commit.ts',
    from: 'this.#waiting.unshift(batch);',
    to: 'this.#waiting.push(batch);',
  }),
  inWal('zeros-left-behind', 'leaves preallocated zeros at the end of a completed segment', {
    file: 'storage-wal/log/segment-chain.ts',
    from: 'await this.#truncateZeros(this.#last.lengthBytes + batch.length);',
    to: '',
  }),
  inWal('votes-deleted', 'deletes the segment that holds the newest vote', {
    file: 'storage-wal/log/segment-compactor.ts',
    from: 'if (state !== undefined) encodeWrite(this.#writer, state);',
    to: '',
  }),
  inWal('listener-stops-log', 'fails when a listener of its events throws', {
    file: 'storage-wal/wal-options.ts',
    from: "guarded('onEvent of the write-ahead log', ",
    to: '(',
  }),
  inWal('segment-not-named', 'does not make the name of a new segment durable', {
    file: 'storage-wal/log/segment-chain.ts',
    from: 'await fileSystem.rename(path + preparedSuffix, path);\n  await fileSystem.syncDirectory(walDirectory);',
    to: 'await fileSystem.rename(path + preparedSuffix, path);',
  }),
];
