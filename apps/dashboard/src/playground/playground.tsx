/** The playground runs Synod's real packages in simulated time. Only the tab that the URL selects is running. */
import { useLayoutEffect, useState } from 'preact/hooks';
import { AckRetryPart } from './ack-retry/ack-retry-part.js';
import { BalancingPart } from './balancing/balancing-part.js';
import { ChecksumsPart } from './checksums/checksums-part.js';
import { ConsensusPart } from './consensus/consensus-part.js';
import { partOf, partTitles } from './parts.js';

const views = {
  consensus: ConsensusPart,
  checksums: ChecksumsPart,
  'ack-retry': AckRetryPart,
  'load-balancing': BalancingPart,
};

const partOfAddress = () => partOf(location.hash) ?? 'consensus';

/** The playground. */
export function Playground() {
  const [part, setPart] = useState(partOfAddress);
  useLayoutEffect(() => {
    const update = () => setPart(partOfAddress());
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  const View = views[part];
  return (
    <div class="travel">
      <nav class="parts" aria-label="Parts of the playground">
        {Object.entries(partTitles).map(([id, title]) => (
          <a key={id} href={`#${id}`} aria-current={id === part ? 'page' : undefined}>
            {title}
          </a>
        ))}
      </nav>
      <View />
    </div>
  );
}
