/** Turns the measurements of broken links into the evidence of a finding. */
import type { Finding, PortProbe } from '../rest/explain-documents.js';
import { formatDuration } from '../signals/quantities.js';
import type { Link } from './cluster-view.js';

const probeResults: Readonly<Record<PortProbe['result'], string>> = {
  closed: 'refuses TCP connections',
  unreachable: 'cannot be reached by TCP',
  silent: 'accepts TCP connections but sends nothing',
  responds: 'responds to a test connection',
};

/** Returns one fact for each link. */
export function linkFacts(links: readonly Link[]): Finding['evidence'] {
  return links.map(({ from, peer, address, silentMs, probe, refusal, failure }) => {
    const facts = [
      `${peer} has not answered for ${formatDuration(silentMs)}`,
      probe &&
        `${address} ${probeResults[probe.result]}${probe.error === undefined ? '' : ` (${probe.error})`}`,
      refusal === undefined
        ? failure
        : `${refusal.by === 'us' ? 'refused it' : 'was refused'} with ${refusal.code}`,
    ];
    return { node: from, fact: facts.filter(Boolean).join('; ') };
  });
}
