/** The generated files must match the definitions. To update them: `pnpm vitest run packages/telemetry -u`. */
import { expect, it } from 'vitest';
import { stringify } from 'yaml';
import { expectGeneratedPart } from '../../../.config/generated-part.js';
import { metricDefinitions, metricSections } from '../src/metrics/definitions.js';
import { alertDefinitions, grafanaDashboard, prometheusRules } from '../src/monitoring.js';

const code = (names: readonly string[]) => names.map((name) => `\`${name}\``).join(', ');

it('alert rules', async () => {
  await expect(stringify(prometheusRules(), { lineWidth: 0 })).toMatchFileSnapshot('../generated/alerts.yml');
});

it('Grafana dashboard', async () => {
  await expect(`${JSON.stringify(grafanaDashboard(), null, 2)}\n`).toMatchFileSnapshot(
    '../generated/grafana.json',
  );
});

it('reference of the metrics', () => {
  const lines = Object.entries(metricSections).flatMap(([title, metrics]) => [
    `### ${title}\n\n| name | type | labels | meaning |\n|---|---|---|---|`,
    ...Object.entries(metrics).map(
      ([name, { type, labels, help, etcd }]) =>
        `| \`${name}\` | ${type} | ${code(labels)} | ${help}${etcd.length > 0 ? ` In etcd: ${code(etcd)}.` : ''} |`,
    ),
    '',
  ]);
  expectGeneratedPart('metrics.md', 'metrics', lines.join('\n'));
});

it('alert guide', () => {
  const paragraphs = alertDefinitions.flatMap((alert) => [
    `### ${alert.name}`,
    `Severity: ${alert.severity}. Fires ${alert.for === '0s' ? 'as soon as this expression is true' : `when this expression has been true for ${alert.for}`}:`,
    `\`\`\`text\n${alert.expr}\n\`\`\``,
    `**What it means.** ${alert.summary.replace(/\{\{ \$labels\.(\w+) \}\}/g, '`$1`')}. ${alert.meaning}`,
    `**What to do.** ${alert.action}`,
  ]);
  expectGeneratedPart('metrics.md', 'alerts', paragraphs.join('\n\n'));
});

it('alerts use only defined metrics', () => {
  const names = alertDefinitions.flatMap(({ expr }) => expr.match(/\b(synod|grpc_server)_\w+/g) ?? []);
  expect(names.filter((name) => !(name.replace(/_bucket$/, '') in metricDefinitions))).toEqual([]);
});
