/** Adds to a diagnosis what no node can see: endpoints of different clusters, or one that does not serve this machine. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isSynodError } from '@synod/core';
import { describeThrown } from '@synod/core/toolkit';
import { epochsDiffer } from '@synod/node/internal';
import type { ExplainDocument, Finding, NodeStatusDocument } from '@synod/telemetry';
import { type EndpointFlags, parseEndpoints, requestOnce } from './endpoint.js';

/** What one endpoint has answered. */
interface Answer {
  readonly url: string;
  /** The answer in words, for the evidence. */
  readonly fact: string;
  /** The name of its cluster. */
  readonly cluster?: string | undefined;
  /** The epoch of its cluster, which differs even between clusters with the same options; absent while unknown. */
  readonly epoch?: string | undefined;
  /** Whether it gives no status, or is no longer a member. */
  readonly isUnusable: boolean;
}

/** A finding whose cause is one sentence, which is also its headline. */
type ShortFinding = Omit<Finding, 'headline'>;

/** Time in which the other nodes and a gateway notice that a node has stopped, in milliseconds. */
const noticeMs = 1_000;

/** Returns the result of `diagnose`, with the finding `ENDPOINTS_DIFFER` if `flags` names several that do not agree. */
export async function withEndpointCheck(
  flags: EndpointFlags,
  diagnose: () => Promise<ExplainDocument>,
): Promise<ExplainDocument> {
  const urls = parseEndpoints(flags);
  if (urls.length < 2) return await diagnose();
  const [first, answers] = await Promise.all([diagnose(), Promise.all(urls.map((url) => ask(url, flags)))]);
  const split = differentClusters(answers);
  if (split !== undefined) return withFinding(first, split);
  if (!seesNoChange(first) || !answers.some(({ isUnusable }) => isUnusable)) return first;
  // The endpoint may be a node that has just stopped for a restart. The next diagnosis then says so itself.
  await sleep(noticeMs);
  const [second, again] = await Promise.all([diagnose(), Promise.all(urls.map((url) => ask(url, flags)))]);
  const unusable = unusableEndpoints(again);
  return unusable !== undefined && seesNoChange(second) ? withFinding(second, unusable) : second;
}

async function ask(url: string, flags: EndpointFlags): Promise<Answer> {
  try {
    const one = { ...flags, endpoint: url };
    const { document } = await requestOnce<NodeStatusDocument>(one, 'GET', '/v1/status', 'state');
    const { id, cluster, configuration, removed = false } = document;
    const epoch = configuration?.epoch;
    const fact = `${id} ${removed ? 'was removed from' : 'belongs to'} cluster ${cluster}, epoch ${epoch ?? 'unknown'}`;
    return { url, fact, cluster, epoch, isUnusable: removed };
  } catch (error) {
    const isStarting = isSynodError(error) && error.code === 'STARTING';
    return { url, fact: describeThrown(error), isUnusable: !isStarting };
  }
}

function differentClusters(answers: readonly Answer[]): ShortFinding | undefined {
  const names = new Set(answers.flatMap(({ cluster }) => cluster ?? []));
  const doEpochsDiffer = answers.some((one) => answers.some((other) => epochsDiffer(one.epoch, other.epoch)));
  if (names.size <= 1 && !doEpochsDiffer) return undefined;
  return {
    code: 'ENDPOINTS_DIFFER',
    severity: 'critical',
    nodes: [],
    cause: 'The endpoints belong to different clusters.',
    effect: 'Clients with these endpoints see different data, and can get the same lock twice.',
    evidence: evidenceOf(answers),
    next: 'Give the clients the endpoints of only one cluster. Each cluster may have data that the others lack.',
  };
}

function seesNoChange({ verdict }: ExplainDocument): boolean {
  return verdict === 'healthy' || verdict === 'recovered';
}

function unusableEndpoints(answers: readonly Answer[]): ShortFinding | undefined {
  const urls = answers.filter(({ isUnusable }) => isUnusable).map(({ url }) => url);
  if (urls.length === 0) return undefined;
  return {
    code: 'ENDPOINTS_DIFFER',
    severity: 'warning',
    nodes: [],
    cause: `The cluster works, but this machine cannot use it through ${urls.join(' or ')}.`,
    effect: 'Clients with these endpoints get errors, or wait before they try the next one.',
    evidence: evidenceOf(answers),
    next: 'Check the list of endpoints, and the routes and firewalls between them and this machine.',
  };
}

function evidenceOf(answers: readonly Answer[]): Finding['evidence'] {
  return answers.map(({ url, fact }) => ({ node: url, fact }));
}

function withFinding(document: ExplainDocument, finding: ShortFinding): ExplainDocument {
  const { verdict, summary, findings } = document;
  return {
    ...document,
    verdict: verdict === 'unavailable' ? verdict : 'degraded',
    headline: finding.cause,
    summary: findings.length === 0 ? finding.cause : `${finding.cause} ${summary}`,
    findings: [{ ...finding, headline: finding.cause }, ...findings],
  };
}
