/** The order of the banner's findings, and their labels. */
import { type ComponentChildren, toChildArray } from 'preact';
import { expect, it } from 'vitest';
import type { ExplainDocument, Finding } from '../gateway/documents.js';
import { FindingBadge, VerdictBanner } from './verdict-banner.js';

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

function findingsIn(children: ComponentChildren): unknown[] {
  return toChildArray(children).flatMap((child) => {
    if (typeof child !== 'object') return [];
    return 'finding' in child.props ? [child.props.finding] : findingsIn(child.props.children);
  });
}
