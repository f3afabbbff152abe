/** Runs a real Prometheus with Synod's alert rules. Their times are shortened to seconds; the thresholds are unchanged. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { alertDefinitions, prometheusRules } from '@synod/telemetry/monitoring';
import { readJson, reservePorts, temporaryDirectory, waitFor } from './cluster-process.js';

/** A running Prometheus. */
export interface Prometheus {
  /** Returns the labels of the series that a query yields. */
  query(expr: string): Promise<readonly Record<string, string>[]>;
  stop(): Promise<void>;
}

const alerts = alertDefinitions.map((alert) => ({
  ...alert,
  for: alert.for === '0s' ? '0s' : '2s',
  expr: alert.expr
    .replace(/\[[15]m\]/g, '[5s]')
    .replace(/\[(15m|1h)\]/g, '[15s]')
    .replace('3600', '15'),
}));

/** Starts Prometheus, and waits until it has scraped all URLs a few times. */
export async function startPrometheus(urls: readonly string[]): Promise<Prometheus> {
  const cwd = await temporaryDirectory('prometheus');
  const address = `127.0.0.1:${await reservePorts()}`;
  const configuration = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['alerts.json'],
    scrape_configs: [
      { job_name: 'synod', static_configs: [{ targets: urls.map((url) => new URL(url).host) }] },
    ],
  };
  await fs.writeFile(path.join(cwd, 'alerts.json'), JSON.stringify(prometheusRules(alerts)));
  await fs.writeFile(path.join(cwd, 'config.json'), JSON.stringify(configuration));
  const args = ['--config.file=config.json', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
  const child = spawn('prometheus', args, { cwd, stdio: 'ignore' });
  const ended = once(child, 'close');
  const query = async (expr: string) => {
    const response = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(expr)}`);
    const { data } = await readJson<{ data: { result: { metric: Record<string, string> }[] } }>(response);
    return data.result.map(({ metric }) => metric);
  };
  const stop = async () => {
    child.kill('SIGKILL');
    await ended;
    await fs.rm(cwd, { recursive: true });
  };
  try {
    await waitFor(
      'scrapes',
      async () => (await query('sum_over_time(up[1m]) > 2').catch(() => []))[urls.length - 1],
      60_000,
    );
  } catch (error) {
    await stop();
    throw error;
  }
  return { query, stop };
}
