/**
 * Panel with the charts of throughput, latency, disk syncs, lag and refusals. The gateway stores the samples, so the
 * charts survive a page reload.
 */

import { useState } from 'preact/hooks';
import { Panel } from '../components/containers.js';
import { Select } from '../components/fields.js';
import { TimeChart } from '../components/time-chart.js';
import { formatCount, formatLatency, formatRate } from '../formatting.js';
import type { SampleDocument } from '../gateway/documents.js';
import { samplesMax } from './dashboard-state.js';

interface ChartsPanelProperties {
  readonly samples: readonly SampleDocument[];
  readonly nodes: readonly string[];
}

/** Panel with the charts. */
export function ChartsPanel({ samples, nodes }: ChartsPanelProperties) {
  const [spanSeconds, setSpanSeconds] = useState(60);
  const axis = { seconds: samples.map(({ timeMs }) => timeMs / 1000), spanSeconds };
  const ofCluster = (names: Readonly<Record<string, Exclude<keyof SampleDocument, 'nodes'>>>) =>
    Object.entries(names).map(([label, name]) => ({
      label,
      points: samples.map((sample) => sample[name] ?? null),
    }));
  const ofNodes = (name: 'refusalsPerSecond' | 'syncMs' | 'lagEntries') =>
    nodes.map((label) => ({
      label,
      points: samples.map((sample) => sample.nodes.find(({ id }) => id === label)?.[name] ?? null),
    }));
  const throughput = ofCluster({
    commits: 'commitsPerSecond',
    failed: 'failuresPerSecond',
    reads: 'readsPerSecond',
  });
  const latency = ofCluster({ write: 'writeMs', p99: 'writeP99Ms', read: 'readMs' });
  const refusals = [...ofNodes('refusalsPerSecond'), ...ofCluster({ gateway: 'refusalsPerSecond' })];
  const textOf = (seconds: number) => (seconds === 60 ? 'last minute' : `last ${seconds / 60} minutes`);
  const span = (
    <Select
      label="Time span"
      options={[60, samplesMax]}
      textOf={textOf}
      state={[spanSeconds, setSpanSeconds]}
    />
  );
  return (
    <Panel name="charts" title="Performance" note={span}>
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
    </Panel>
  );
}
