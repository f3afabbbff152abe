/** The order of the banner's findings, and the length of its headlines. */
import { type ComponentChildren, toChildArray } from 'preact';
import { expect, it } from 'vitest';
import type { ExplainDocument, Finding } from '../gateway/documents.js';
import { FindingBadge, splitHeadline, VerdictBanner } from './verdict-banner.js';

it('lists critical findings first, and otherwise keeps their order', () => {
  const severities = ['warning', 'critical', 'warning', 'critical'];
  const findings = severities.map((severity, at) => ({ code: `CODE_${at}`, severity, nodes: [] }));
  const diagnosis = { verdict: 'degraded', findings, history: [] } as unknown as ExplainDocument;
  const shown = findingsIn(VerdictBanner({ diagnosis, isLost: false }));
  expect(shown).toEqual([1, 3, 0, 2].map((at) => findings[at]));
});

it.each([
  [false, 'node down'],
  [true, 'earlier'],
])('labels NODE_DOWN with isPast %s as "%s"', (isPast, label) => {
  const finding = { code: 'NODE_DOWN', isPast } as Finding;
  expect(FindingBadge({ finding }).props.children).toBe(label);
});

it.each([
  ['a long sentence', `${'x '.repeat(200)}x.`, ['The last error: y.']],
  ['numbers and addresses', '10.0.0.7 has waited for 2.5 s.', ['It waits.', 'It waits again.']],
])('keeps the first sentence whole in the headline, and folds the rest: %s', (_, shown, folded) => {
  expect(splitHeadline([shown, ...folded].join(' '), 1)).toEqual([shown, folded]);
});

function findingsIn(children: ComponentChildren): unknown[] {
  return toChildArray(children).flatMap((child) => {
    if (typeof child !== 'object') return [];
    return 'finding' in child.props ? [child.props.finding] : findingsIn(child.props.children);
  });
}
