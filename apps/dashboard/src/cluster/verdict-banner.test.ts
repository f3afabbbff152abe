/** The order of the banner's findings. */
import { type ComponentChildren, toChildArray } from 'preact';
import { expect, it } from 'vitest';
import type { ExplainDocument } from '../gateway/documents.js';
import { VerdictBanner } from './verdict-banner.js';

it('lists critical findings first, and otherwise keeps their order', () => {
  const severities = ['warning', 'critical', 'warning', 'critical'];
  const findings = severities.map((severity, at) => ({ code: `CODE_${at}`, severity, nodes: [] }));
  const diagnosis = { verdict: 'degraded', findings, history: [] } as unknown as ExplainDocument;
  const shown = findingsIn(VerdictBanner({ diagnosis, isLost: false }));
  expect(shown).toEqual([1, 3, 0, 2].map((at) => findings[at]));
});

function findingsIn(children: ComponentChildren): unknown[] {
  return toChildArray(children).flatMap((child) => {
    if (typeof child !== 'object') return [];
    return 'finding' in child.props ? [child.props.finding] : findingsIn(child.props.children);
  });
}
