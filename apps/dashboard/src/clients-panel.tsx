/** Panel that runs the clients of steady-traffic.ts, and shows whether their history is linearizable. */
import { useEffect, useState } from 'preact/hooks';
import { formatCount, formatLatency } from './formatting.js';
import { requestKey } from './gateway-requests.js';
import { StatusMark } from './status-mark.js';
import { SteadyTraffic, type TrafficReport } from './steady-traffic.js';

const verdicts = {
  none: { tone: 'unknown', label: 'Consistency test' },
  linearizable: { tone: 'good', label: 'Linearizable' },
  unknown: { tone: 'warning', label: 'Undecided: a check took too long' },
  'not linearizable': { tone: 'bad', label: 'Not linearizable' },
} as const;

const reportEveryMs = 250;

/** Panel with the clients. */
export function ClientsPanel() {
  const [isOn, setOn] = useState(false);
  const [isStale, setStale] = useState(false);
  const report = useTraffic(isOn, isStale);
  const verdict = report === undefined || report.succeeded === 0 ? 'none' : report.verdict;
  const { tone, label } = verdicts[verdict];
  return (
    <section class="panel is-clients" aria-label="Clients" data-history={verdict}>
      <div class={`status-line tone-${tone}`}>
        <StatusMark tone={tone} />
        <h2 aria-live="polite">{label}</h2>
        <p>
          {report === undefined
            ? 'Select “steady traffic” to run it with three clients.'
            : describeTraffic(report)}
        </p>
      </div>
      <div class="client-options">
        <label
          class="check"
          title="Three clients write and read a key below demo/, about 25 times per second."
        >
          <input type="checkbox" checked={isOn} onInput={(event) => setOn(event.currentTarget.checked)} />
          steady traffic
        </label>
        <label
          class="check"
          title="Stale reads are not linearizable. Partition a node to see the check fail."
        >
          <input
            type="checkbox"
            checked={isStale}
            onInput={(event) => setStale(event.currentTarget.checked)}
          />
          with stale reads
        </label>
      </div>
      {report?.violation !== undefined && <p class="refusal">{report.violation}</p>}
    </section>
  );
}

/** Runs the clients. A new report begins whenever they are started or the read consistency changes. */
function useTraffic(isOn: boolean, isStale: boolean): TrafficReport | undefined {
  const [report, setReport] = useState<TrafficReport>();
  useEffect(() => {
    if (!isOn) return;
    const stopping = new AbortController();
    let newest: TrafficReport | undefined;
    const timer = setInterval(() => setReport(newest), reportEveryMs);
    void new SteadyTraffic({
      consistency: isStale ? 'stale' : 'linearizable',
      request: requestKey,
      onReport: (next) => {
        newest = next;
      },
    }).run(stopping.signal);
    return () => {
      stopping.abort();
      clearInterval(timer);
      setReport(newest);
    };
  }, [isOn, isStale]);
  return report;
}

function describeTraffic(report: TrafficReport): string {
  const failed = report.failed === 0 ? '' : ` · ${formatCount(report.failed)} failed`;
  return `Clients: ${formatCount(report.succeeded)} ok${failed} · longest gap ${formatLatency(report.longestGapMs)}`;
}
