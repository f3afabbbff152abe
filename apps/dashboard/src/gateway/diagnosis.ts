/** Verdict and findings of `GET v1/explain` (`apps/cluster/src/rest/explain-documents.ts`), parsed from untrusted JSON. */
import { type JsonRecord, milliseconds, type Parsed, record, records, text, texts } from './untrusted.js';

/** What the gateway concludes from the state of all nodes. */
export type Diagnosis = Parsed<typeof parseDiagnosis>;

/** One thing that is wrong. */
export type Finding = Parsed<typeof parseFinding>;

const verdicts = ['healthy', 'degraded', 'unavailable'] as const;
const questions = {
  leader: 'Is there a leader?',
  writes: 'Do writes wait?',
  behind: 'Is a node behind?',
  refused: 'Were requests refused?',
};
const itemsMax = 64;

/** Parses the response. Returns `undefined` when it has no verdict. */
export function parseDiagnosis(json: unknown) {
  const body = record(json) ?? {};
  const verdict = verdicts.find((known) => known === body.verdict);
  if (verdict === undefined) return undefined;
  return {
    verdict,
    summary: text(body, 'summary') ?? '',
    /** Causes first, then their consequences. */
    findings: records(body, 'findings', itemsMax).map((finding) =>
      parseFinding(finding, milliseconds(body, 'timeMs')),
    ),
    answers: Object.entries(questions).map(([name, question]) => ({
      question,
      sentences: texts(record(body.answers) ?? {}, name, itemsMax, 2000),
    })),
  };
}

function parseFinding(finding: JsonRecord, timeMs: number | undefined) {
  const sinceMs = milliseconds(finding, 'sinceMs');
  return {
    code: text(finding, 'code', 60) ?? 'UNKNOWN',
    isCritical: finding.severity === 'critical',
    nodes: texts(finding, 'nodes', itemsMax, 60),
    ageMs: sinceMs === undefined || timeMs === undefined ? undefined : timeMs - sinceMs,
    cause: text(finding, 'cause') ?? '',
    effect: text(finding, 'effect') ?? '',
    evidence: records(finding, 'evidence', itemsMax).map(
      (each) => `${text(each, 'node', 60) ?? '?'}: ${text(each, 'fact') ?? ''}`,
    ),
    next: text(finding, 'next', 2000) ?? '',
  };
}
