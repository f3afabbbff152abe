/** Injects and heals the faults of `v1/faults` (`apps/cluster/src/rest/fault-documents.ts`). */
import { useEffect, useState } from 'preact/hooks';
import { type ClusterView, type FaultView, parseFaults } from './cluster-view.js';
import { send } from './gateway-requests.js';

/** The injected faults, and the methods that change them. The methods never reject. */
export interface FaultControl {
  readonly active: readonly FaultView[];
  /** Error of the last request. */
  readonly problem: string | undefined;
  inject(fault: {
    readonly type: string;
    readonly nodes: readonly string[];
    readonly amount?: number | undefined;
  }): Promise<void>;
  /** Heals the fault with the given id, or all faults if the id is omitted. */
  heal(id?: string): Promise<void>;
}

/**
 * After a change, the faults in its response are shown for this long instead of the polled faults, because a poll may
 * have started before the change.
 */
const responseMs = 1500;
const problemMs = 15_000;

/** Returns the faults of a cluster. A change shows as soon as the gateway has confirmed it. */
export function useFaultControl(cluster: ClusterView): FaultControl {
  const [last, setLast] = useState<{ readonly faults?: readonly FaultView[]; readonly problem?: string }>();
  useEffect(() => {
    const timer = setTimeout(() => setLast(undefined), last?.problem === undefined ? responseMs : problemMs);
    return () => clearTimeout(timer);
  }, [last]);

  async function request(url: string, init: RequestInit): Promise<void> {
    const sent = await send(url, init);
    setLast(
      sent.type === 'problem'
        ? { problem: `${sent.code}: ${sent.message}` }
        : { faults: parseFaults(sent.body) },
    );
  }

  return {
    active: last?.faults ?? cluster.faults,
    problem: last?.problem,
    inject: (fault) => request('v1/faults', { method: 'POST', body: JSON.stringify(fault) }),
    heal: (id) =>
      request(id === undefined ? 'v1/faults' : `v1/faults/${encodeURIComponent(id)}`, { method: 'DELETE' }),
  };
}
