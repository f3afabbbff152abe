/** Data of the charts: one sample per second from `GET v1/cluster/samples`, parsed from untrusted JSON. */
import { count, type JsonRecord, quantity, record, records, text } from './untrusted.js';

/** The measurements of one second. The field names are defined by `SampleDocument` in apps/cluster. */
export interface Sample {
  readonly timeMs: number;
  readonly cluster: JsonRecord;
  readonly nodes: ReadonlyMap<string | undefined, JsonRecord>;
}

/** Number of samples that the gateway and the page keep. */
export const samplesMax = 300;

/** Parses the response. */
export function parseSamples(json: unknown): readonly Sample[] {
  return records(record(json) ?? {}, 'samples', samplesMax).flatMap((cluster) => {
    const timeMs = count(cluster, 'timeMs');
    const nodes = new Map(records(cluster, 'nodes', 64).map((node) => [text(node, 'id'), node]));
    return timeMs === undefined ? [] : { timeMs, cluster, nodes };
  });
}

/** Returns one measurement of the cluster, or of a node, from each sample; `null` where it is missing. */
export function pointsOf(samples: readonly Sample[], name: string, node?: string): (number | null)[] {
  return samples.map(
    ({ cluster, nodes }) => quantity(node === undefined ? cluster : (nodes.get(node) ?? {}), name) ?? null,
  );
}
