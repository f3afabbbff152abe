/**
 * Panel with the charts of throughput, latency, disk syncs, lag and refusals. The gateway stores the samples, so the
 * charts survive a page reload.
 */
import { useState } from 'preact/hooks';
import { formatCount, formatLatency, formatRate } from './formatting.js';
import { pointsOf, type Sample, samplesMax } from './samples.js';
import { TimeChart } from './time-chart.js';

interface ChartsPanelProperties {
  readonly samples: readonly Sample[];
  readonly nodes: readonly string[];
}

/** Panel with the charts. */
export function ChartsPanel({ samples, nodes }: ChartsPanelProperties) {
  const [spanSeconds, setSpanSeconds] = useState(60);
  const axis = { seconds: samples.map(({ timeMs }) => timeMs / 1000), spanSeconds };
  const ofCluster = (names: Readonly<Record<string, string>>) =>
    Object.entries(names).map(([label, name]) => ({ label, points: pointsOf(samples, name) }));
  const ofNodes = (name: string) => nodes.map((label) => ({ label, points: pointsOf(samples, name, label) }));
  const throughput = ofCluster({
    commits: 'commitsPerSecond',
    failed: 'failuresPerSecond',
    reads: 'readsPerSecond',
  });
  const latency = ofCluster({ write: 'writeMs', p99: 'writeP99Ms', read: 'readMs' });
  const refusals = [...ofNodes('refusalsPerSecond'), ...ofCluster({ gateway: 'refusalsPerSecond' })];
  return (
    <section class="panel is-charts" aria-labelledby="charts-title">
      <div class="panel-head">
        <h2 id="charts-title">Performance</h2>
        <select
          aria-label="Time span"
          value={spanSeconds}
          onChange={(event) => setSpanSeconds(Number(event.currentTarget.value))}
        >
          <option value={60}>last minute</option>
          <option value={samplesMax}>last 5 minutes</option>
        </select>
      </div>
      <div class="charts">
        <TimeChart {...axis} title="Throughput" unit="per second" format={formatRate} lines={throughput} />
        <TimeChart
          {...axis}
          title="Latency"
          unit="ms, at the gateway"
          format={formatLatency}
          lines={latency}
          isLogarithmic
        />
        <TimeChart {...axis} title="Disk sync" unit="ms" format={formatLatency} lines={ofNodes('syncMs')} />
        <TimeChart {...axis} title="Lag" unit="entries" format={formatCount} lines={ofNodes('lagEntries')} />
        <TimeChart
          {...axis}
          title="Refused requests"
          unit="per second"
          format={formatRate}
          lines={refusals}
        />
      </div>
    </section>
  );
}
