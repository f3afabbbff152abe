/** The response of `/metrics`, and the metrics that nodes and gateways have in common. */
import { type FormatOptions, formatMetrics, type MetricValues, metricsContentType } from '@synod/telemetry';
import type { CertificateDocument } from '../rest/rest-documents.js';
import { descriptorLimit } from './http-limits.js';
import type { HttpAnswer } from './http-server.js';

/** Returns a response with metrics. */
export async function metricsAnswer(values: MetricValues, options?: FormatOptions): Promise<HttpAnswer> {
  const headers = { 'content-type': metricsContentType, 'cache-control': 'no-store' };
  return { status: 200, headers, body: await formatMetrics(values, options) };
}

/** Returns the metrics of a process that has a client port. */
export function serverMetrics(
  refusals: Readonly<Record<string, number>>,
  certificates: readonly CertificateDocument[],
): MetricValues {
  return {
    synod_client_refusals_total: Object.entries(refusals),
    synod_certificate_expiry_timestamp_seconds: certificates.map(({ use, expiresAtMs }) => [
      use,
      expiresAtMs / 1000,
    ]),
    process_max_fds: descriptorLimit(),
  };
}
