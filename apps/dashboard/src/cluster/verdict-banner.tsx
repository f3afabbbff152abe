/** Banner at the top of the page: whether the cluster works, and for each finding its cause, evidence and next step. */
import { Fragment } from 'preact';
import { StatusMark } from '../components/marks.js';
import { formatDuration } from '../formatting.js';
import type { Diagnosis, Finding } from '../gateway/diagnosis.js';

const verdicts = {
  healthy: { tone: 'good', label: 'Healthy', note: 'Writes commit' },
  degraded: { tone: 'warning', label: 'Degraded', note: 'Writes still commit' },
  critical: { tone: 'bad', label: 'Degraded', note: 'Critical fault, but writes still commit' },
  unavailable: { tone: 'bad', label: 'Unavailable', note: 'Writes cannot commit' },
  unknown: { tone: 'unknown', label: 'Unknown', note: 'No diagnosis' },
} as const;

/** The banner. Without a diagnosis, the verdict is unknown. */
export function VerdictBanner({ diagnosis }: { readonly diagnosis: Diagnosis | undefined }) {
  const verdict = diagnosis?.verdict ?? 'unknown';
  const isCritical = verdict === 'degraded' && diagnosis?.findings.some((finding) => finding.isCritical);
  const { tone, label, note } = verdicts[isCritical ? 'critical' : verdict];
  return (
    <section class={`verdict tone-${tone}`} aria-label="Diagnosis" data-verdict={verdict}>
      <div class="status-line" aria-live="polite">
        <StatusMark tone={tone} />
        <h2>{label}</h2>
        <p>{note}</p>
      </div>
      <div class="findings">
        {diagnosis?.findings.length === 0 && <p>{diagnosis.summary}</p>}
        {diagnosis?.findings.map((finding) => (
          <FindingDetails key={`${finding.code} ${finding.nodes}`} finding={finding} />
        ))}
        {diagnosis !== undefined && (
          <details class="answers">
            <summary>Questions and answers</summary>
            <Definitions rows={diagnosis.answers.map(({ question, sentences }) => [question, sentences])} />
          </details>
        )}
      </div>
    </section>
  );
}

/** The code of a finding in words. */
export function FindingBadge({ finding }: { readonly finding: Finding }) {
  return (
    <span class={`badge tone-${finding.isCritical ? 'bad' : 'warning'}`}>
      {finding.code.replaceAll('_', ' ').toLowerCase()}
    </span>
  );
}

function FindingDetails({ finding }: { readonly finding: Finding }) {
  const { code, cause, effect, ageMs, evidence, next } = finding;
  return (
    <div data-finding={code}>
      <details>
        <summary>
          <FindingBadge finding={finding} /> <b>{cause}</b>{' '}
          {ageMs !== undefined && <span class="age">for {formatDuration(ageMs)}</span>}
        </summary>
        <Definitions
          rows={[
            ['Effect', [effect]],
            ['Evidence', evidence],
          ]}
        />
      </details>
      <p class="remedy">Next step: {next}</p>
    </div>
  );
}

function Definitions({ rows }: { readonly rows: readonly (readonly [string, readonly string[]])[] }) {
  return (
    <dl>
      {rows.map(([term, lines]) => (
        <Fragment key={term}>
          <dt>{term}</dt>
          <dd>{lines.join('\n')}</dd>
        </Fragment>
      ))}
    </dl>
  );
}
