/** Collects measurements of several servers, and shows their medians side by side. */
import { alignedTable, median, type Row } from '../measuring.js';
import type { ServerKind } from './etcd-cluster.js';

/** A table with one row per measurement and one column per server. */
export class Comparison {
  readonly #kinds: readonly ServerKind[];
  readonly #rows = new Map<string, Partial<Record<ServerKind, number[]>>>();

  constructor(kinds: readonly ServerKind[]) {
    this.#kinds = kinds;
  }

  /** Adds the value of one round. */
  add(measurement: string, kind: ServerKind, value: number): void {
    const row = this.#rows.get(measurement) ?? {};
    this.#rows.set(measurement, { ...row, [kind]: [...(row[kind] ?? []), value] });
  }

  /** Returns the table in Markdown, with the ratios to etcd if it was measured. */
  toString(): string {
    const compared = this.#kinds.includes('etcd') ? this.#kinds.filter((kind) => kind !== 'etcd') : [];
    const rows = [...this.#rows].map(([measurement, values]): Row => {
      const medianOf = (kind: ServerKind) => median(values[kind] ?? []);
      return Object.fromEntries([
        ['measurement', measurement],
        ...this.#kinds.map((kind) => [kind, values[kind] && medianOf(kind)]),
        ...compared.map((kind) => [`${kind} / etcd`, values.etcd && medianOf(kind) / medianOf('etcd')]),
      ]);
    });
    return alignedTable(rows);
  }
}
