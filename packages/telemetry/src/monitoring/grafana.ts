/** The Grafana dashboard: one row per subject, and one chart for each metric that has a panel title. */
import { type MetricDefinition, metricSections } from '../metrics/definitions.js';

const datasource = { type: 'prometheus', uid: '$datasource' };
const gridWidth = 24;
const chartSize = 8;

/** Returns the dashboard in Grafana's JSON model. */
export function grafanaDashboard(): object {
  const panels: object[] = [];
  let y = 0;
  for (const [title, metrics] of Object.entries(metricSections)) {
    const shown = Object.entries(metrics).filter(([, { panel }]) => panel !== undefined);
    if (shown.length === 0) continue;
    panels.push({ type: 'row', title, gridPos: { x: 0, y: y++, w: gridWidth, h: 1 } });
    for (const [position, [name, definition]] of shown.entries()) {
      const x = (position * chartSize) % gridWidth;
      if (x === 0 && position > 0) y += chartSize;
      panels.push({ ...chartOf(name, definition), gridPos: { x, y, w: chartSize, h: chartSize } });
    }
    y += chartSize;
  }
  const jobs = 'label_values(synod_server_has_leader, job)';
  return {
    uid: 'synod',
    title: 'Synod',
    schemaVersion: 36,
    refresh: '30s',
    time: { from: 'now-1h', to: 'now' },
    templating: {
      list: [
        { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
        { name: 'job', label: 'Cluster', type: 'query', datasource, query: jobs, refresh: 2 },
      ],
    },
    panels: panels.map((panel, position) => ({ id: position + 1, ...panel })),
  };
}

function chartOf(name: string, { type, help, labels, panel }: MetricDefinition): object {
  const rateOf = (series: string) => `rate(${series}{job="$job"}[$__rate_interval])`;
  const [title, expr] = {
    gauge: [panel, `${name}{job="$job"}`],
    counter: [`${panel} per second`, rateOf(name)],
    histogram: [`${panel}, 99th percentile`, `histogram_quantile(0.99, ${rateOf(`${name}_bucket`)})`],
  }[type];
  const legendFormat = ['instance', ...labels].map((label) => `{{${label}}}`).join(' ');
  return {
    type: 'timeseries',
    title,
    description: help,
    datasource,
    fieldConfig: { defaults: { unit: unitOf(name) }, overrides: [] },
    targets: [{ refId: 'A', expr, legendFormat }],
  };
}

function unitOf(name: string): string {
  if (name.includes('_bytes')) return 'bytes';
  return name.includes('_seconds') ? 's' : 'short';
}
