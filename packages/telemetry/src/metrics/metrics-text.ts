/** The response of `/metrics`, and the metrics that nodes and gateways have in common. */

import type { CertificateDocument } from '../documents/status-documents.js';
import { type HttpAnswer, noStore } from '../http/routes.js';
import { type MetricValues, metricsContentType } from './format.js';

/** Returns a response with metrics. */
export async function metricsAnswer(text: Promise<string>): Promise<HttpAnswer> {
  const headers = { 'content-type': metricsContentType, ...noStore };
  return { status: 200, headers, body: await text };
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
  };
}
