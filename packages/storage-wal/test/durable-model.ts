/** A simple reference model of the durable state, and a generator of random writes. */
import {
  type DurableWrite,
  type Entry,
  type LogIdentity,
  type LogPosition,
  logStart,
  Random,
  type RecoveredState,
  type SnapshotMeta,
} from '@synod/core';

export const membership = {
  members: [{ id: 'n1', ordinal: 1, role: 'voter' as const }],
  outgoingVoters: [],
};

export interface LogModel {
  readonly entries: Map<number, Entry>;
  discarded: LogPosition;
  hardState: string | undefined;
  identity: LogIdentity | undefined;
}

export function applyStep(state: LogModel, write: DurableWrite): void {
  const { discardThrough, truncateFrom, entries, hardState, identity } = write;
  if (discardThrough !== undefined && discardThrough.index >= state.discarded.index) {
    state.discarded = discardThrough;
    for (const index of [...state.entries.keys()])
      if (index <= discardThrough.index) state.entries.delete(index);
  }
  if (truncateFrom !== undefined) {
    for (const index of [...state.entries.keys()]) if (index >= truncateFrom) state.entries.delete(index);
  }
  for (const entry of entries) if (entry.index > state.discarded.index) state.entries.set(entry.index, entry);
  if (hardState !== undefined) state.hardState = Buffer.from(hardState).toString('hex');
  if (identity !== undefined) state.identity = identity;
}

export function modelAfter(steps: readonly DurableWrite[], count: number): LogModel {
  const model: LogModel = {
    entries: new Map(),
    discarded: logStart,
    hardState: undefined,
    identity: undefined,
  };
  for (const step of steps.slice(0, count)) applyStep(model, step);
  return model;
}

/** Converts a state to a value that can be compared for equality. */
export function printed(
  state: Pick<RecoveredState, 'discarded' | 'entries' | 'hardState' | 'identity'>,
): string {
  return JSON.stringify({
    discarded: state.discarded,
    entries: state.entries.map((entry) => [
      entry.index,
      entry.term,
      entry.kind,
      Buffer.from(entry.data).toString('hex'),
    ]),
    hardState: state.hardState === undefined ? null : Buffer.from(state.hardState).toString('hex'),
    identity: state.identity ?? null,
  });
}

export function printedModel(state: LogModel): string {
  return printed({
    discarded: state.discarded,
    entries: [...state.entries.values()].sort((left, right) => left.index - right.index),
    ...(state.hardState === undefined ? {} : { hardState: Buffer.from(state.hardState, 'hex') }),
    ...(state.identity === undefined ? {} : { identity: state.identity }),
  });
}

/** Generates random valid writes: appends, conflicts, rewritten slots, gaps and discards. */
export class StepSource {
  readonly #random: Random;
  readonly #model: LogModel;
  #sequence = 0;

  /** `before`: the steps that were already applied. */
  constructor(seed: number | string, before: readonly DurableWrite[] = []) {
    this.#random = new Random(seed);
    this.#model = modelAfter(before, before.length);
  }

  /**
   * Returns the position through which the next step may discard entries, if any. It must be covered by a snapshot
   * first.
   */
  discardable(): LogPosition | undefined {
    const state = this.#model;
    const last = Math.max(state.discarded.index, ...state.entries.keys());
    if (last === state.discarded.index || !this.#random.chance(0.15)) return undefined;
    const index = this.#random.integer(state.discarded.index + 1, last + 1);
    return { index, term: state.entries.get(index)?.term ?? state.discarded.term + 1 };
  }

  next(discardThrough: LogPosition | undefined, dataBytesMax = 60): DurableWrite {
    const random = this.#random;
    const state = this.#model;
    const discarded = Math.max(state.discarded.index, discardThrough?.index ?? 0);
    const last = Math.max(discarded, ...state.entries.keys());
    const truncateFrom = random.chance(0.15) ? random.integer(discarded + 1, last + 2) : undefined;
    const entries: Entry[] = [];
    let index = random.chance(0.7) ? (truncateFrom ?? last + 1) : random.integer(discarded + 1, last + 3);
    for (let count = random.integer(0, 5); count > 0; count--) {
      const data = new Uint8Array(random.chance(0.02) ? 5000 : random.integer(0, dataBytesMax));
      for (let position = 0; position < data.length; position++) data[position] = random.integer(0, 256);
      entries.push({
        index,
        term: random.integer(1, 1000),
        kind: random.chance(0.9) ? 'command' : 'noop',
        data,
      });
      index += random.chance(0.9) ? 1 : 2;
    }
    const write: DurableWrite = {
      receipt: { sequence: ++this.#sequence },
      entries,
      ...(discardThrough === undefined ? {} : { discardThrough }),
      ...(truncateFrom === undefined ? {} : { truncateFrom }),
      ...(random.chance(0.5)
        ? { hardState: Uint8Array.of(random.integer(0, 256), this.#sequence & 255) }
        : {}),
      ...(random.chance(0.1)
        ? { identity: { engine: 'raft', promisedMs: random.integer(0, 100_000) } as const }
        : {}),
    };
    applyStep(this.#model, write);
    return write;
  }
}

export function snapshotMeta({ index, term }: LogPosition): SnapshotMeta {
  return { index, term, membership };
}
