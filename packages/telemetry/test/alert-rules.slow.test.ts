/** Runs the alerts in `promtool`. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, requireProgram, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { describe, expect, it, onTestFinished } from 'vitest';
import { alertDefinitions } from '../src/monitoring.js';

const rules = fileURLToPath(new URL('../generated/alerts.yml', import.meta.url));
const promtool = (...args: string[]) => new Subprocess(['promtool', ...args]).ended;
const day = 86_400;

const gauge = (healthy: number, faulty = healthy) => `${healthy}+0x29 ${faulty}+0x29 ${healthy}+0x70`;
/** Takes the increases per minute. */
const counter = (healthy: number, faulty = healthy) =>
  `0+${healthy}x29 ${30 * healthy}+${faulty}x29 ${30 * (healthy + faulty)}+${healthy}x70`;
/** During the fault, 5 % of the durations exceed the threshold. */
const slow = (name: string, threshold: number) => ({
  [`${name}_bucket{le="${threshold}"}`]: counter(100, 95),
  [`${name}_bucket{le="${2 * threshold}"}`]: counter(100),
  [`${name}_bucket{le="+Inf"}`]: counter(100),
});

/** For each alert, series with a fault from minute 30 to minute 60. */
const faults: Record<string, Record<string, string>> = {
  SynodNoLeader: {
    'synod_server_has_leader{instance="a"}': gauge(1, 0),
    'synod_server_has_leader{instance="b"}': gauge(0),
  },
  SynodNodeWithoutLeader: {
    synod_server_has_leader: gauge(1, 0),
    'synod_server_is_leader{instance="b"}': gauge(1),
  },
  SynodDown: { 'up{job="synod"}': gauge(1, 0), 'up{job="other"}': gauge(0) },
  SynodNoFailureTolerated: {
    synod_server_failures_tolerated: gauge(1, 0),
    synod_server_voters: gauge(3),
    'synod_server_failures_tolerated{job="single"}': gauge(0),
    'synod_server_voters{job="single"}': gauge(1),
  },
  SynodFrequentElections: { synod_server_leader_changes_total: counter(0.2, 1) },
  SynodWritesStalled: { synod_server_proposals_pending: gauge(5), synod_server_commit_index: counter(9, 0) },
  SynodWritesSlow: slow('synod_server_commit_duration_seconds', 0.15),
  SynodFollowerLags: { synod_server_peer_lag_entries: gauge(5000, 5001) },
  SynodReplicaDiverged: { synod_server_diverged: gauge(0, 1) },
  SynodDiskSlow: slow('synod_storage_sync_duration_seconds', 0.05),
  SynodDiskVerySlow: slow('synod_storage_sync_duration_seconds', 0.25),
  SynodDiskFull: { synod_storage_full: gauge(0, 1) },
  SynodDiskFillingUp: { synod_storage_free_bytes: '1000+0x29 1000-20x29 400+0x70' },
  SynodStoreNearQuota: { synod_kv_size_bytes: gauge(94, 96), synod_kv_quota_bytes: gauge(100) },
  SynodMemoryLow: { synod_memory_low: gauge(0, 1) },
  SynodBackupOld: {
    'synod_backup_timestamp_seconds{instance="a"}': '0+60x29 1740+0x29 3600+60x70',
    'synod_backup_timestamp_seconds{instance="b"}': gauge(0),
    synod_backup_interval_seconds: gauge(60),
  },
  SynodScheduleOverdue: {
    'synod_schedule_overdue_seconds{schedule="late",instance="a"}': gauge(120, 121),
    'synod_schedule_overdue_seconds{schedule="late",instance="lagging"}': gauge(900),
    'synod_schedule_overdue_seconds{schedule="other",instance="a"}': gauge(0),
  },
  SynodScheduleFailing: {
    'synod_schedule_failing{schedule="broken",instance="a"}': gauge(0, 1),
    'synod_schedule_failing{schedule="broken",instance="lagging"}': gauge(1),
    'synod_schedule_failing{schedule="other",instance="a"}': gauge(0),
  },
  SynodSnapshotsFailing: { synod_snapshot_failing: gauge(0, 1) },
  SynodPeerDisconnected: { synod_transport_peer_connected: gauge(1, 0) },
  SynodNetworkSlow: slow('synod_transport_peer_round_trip_seconds', 0.15),
  SynodFramesDamaged: { synod_transport_frames_damaged_total: counter(0, 1) },
  SynodCertificateExpiresSoon: { synod_certificate_expiry_timestamp_seconds: gauge(15 * day, 13 * day) },
  SynodCertificateExpires: { synod_certificate_expiry_timestamp_seconds: gauge(3 * day, day) },
  SynodClocksDiffer: { synod_clock_offset_seconds: gauge(0.2, -0.3) },
  SynodProcessStalled: { synod_process_stalls_total: counter(0, 1) },
  SynodAlarm: { synod_kv_alarm: gauge(0, 1) },
  SynodFinding: {
    'synod_finding{code="WATCH_SLOW"}': gauge(0, 1),
    'synod_finding{code="DISK_SLOW"}': gauge(1),
  },
  SynodClientsRefused: {
    'synod_client_refusals_total{reason="OVERLOADED"}': counter(0, 1),
    'synod_client_refusals_total{reason="UNAUTHORIZED"}': counter(1),
  },
};

it('each alert fires during its fault, and not before or after it (needs promtool)', async (context) => {
  requireProgram(context, 'promtool', 'prometheus');
  const tests = alertDefinitions.map(({ name }) => ({
    interval: '1m',
    input_series: Object.entries(faults[name] ?? {}).map(([series, values]) => ({ series, values })),
    promql_expr_test: [29, 59, 120].map((minute) => expectation(name, minute, minute === 59)),
  }));
  expect(await promtool('check', 'rules', rules)).toMatchObject({ code: 0, stderr: '' });
  expect(await testRules(tests, '5m')).toMatchObject({ code: 0, stderr: '' });
});

const commits = (indexAt: (seconds: number) => number) => ({
  synod_server_proposals_pending: () => 2,
  synod_server_commit_index: indexAt,
});
const refusals = 'synod_client_refusals_total{reason="OVERLOADED"}';
const grpcRefusals = 'grpc_server_handled_total{grpc_code="ResourceExhausted"}';

describe.each([15, 60])('with a scrape every %i seconds, between the evaluations', (scrapeSeconds) => {
  it.for<[string, 'fires' | 'is silent', string, Record<string, (seconds: number) => number>]>([
    ['SynodWritesStalled', 'is silent', 'a busy cluster', commits((seconds) => seconds)],
    ['SynodWritesStalled', 'fires', 'a stalled cluster', commits((seconds) => Math.min(seconds, 360))],
    ['SynodClientsRefused', 'fires', 'steady refusals', { [refusals]: (seconds) => seconds }],
    ['SynodClientsRefused', 'fires', 'steady refusals over gRPC', { [grpcRefusals]: (seconds) => seconds }],
    ['SynodClientsRefused', 'is silent', 'one refusal', { [refusals]: (seconds) => Number(seconds > 240) }],
  ])('%s %s for %s (needs promtool)', async ([name, outcome, , metrics], context) => {
    requireProgram(context, 'promtool', 'prometheus');
    // Each scrape comes 5 seconds after an evaluation. Otherwise a window could have a sample at both of its ends.
    const times = Array.from({ length: 120 }, (_, step) => 5 * step);
    const inputs = Object.entries(metrics).map(([series, valueAt]) => ({
      series,
      values: times.map((seconds) => (seconds % scrapeSeconds === 5 ? valueAt(seconds) : '_')).join(' '),
    }));
    const test = {
      interval: '5s',
      input_series: inputs,
      promql_expr_test: [expectation(name, 10, outcome === 'fires')],
    };
    expect(await testRules([test], `${scrapeSeconds}s`)).toMatchObject({ code: 0, stderr: '' });
  });
});

function expectation(name: string, minute: number, isFiring: boolean) {
  return {
    expr: `count(ALERTS{alertname="${name}", alertstate="firing"})`,
    eval_time: `${minute}m`,
    exp_samples: isFiring ? [{ labels: '{}', value: 1 }] : [],
  };
}

async function testRules(tests: readonly object[], evaluationInterval: string) {
  onTestFinished(cleanUp);
  const file = path.join(await temporaryDirectory('rules'), 'tests.json');
  fs.writeFileSync(
    file,
    JSON.stringify({ rule_files: [rules], evaluation_interval: evaluationInterval, tests }),
  );
  return await promtool('test', 'rules', file);
}
