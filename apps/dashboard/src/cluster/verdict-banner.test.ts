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
  ['critical', 'node down'],
  ['warning', 'node restarted'],
])('labels a %s NODE_DOWN as "%s"', (severity, label) => {
  const finding = { code: 'NODE_DOWN', severity } as Finding;
  expect(FindingBadge({ finding }).props.children).toBe(label);
});

const sentenceOf = (length: number) => `${'x'.repeat(length - 1)}.`;

it.each<[string, string[], string[]]>([
  ['160 characters', [sentenceOf(100), sentenceOf(59)], []],
  ['161 characters', [sentenceOf(100)], [sentenceOf(60)]],
  ['a short sentence after a folded one', [sentenceOf(100)], [sentenceOf(100), sentenceOf(10)]],
  ['numbers and addresses', [sentenceOf(140)], ['10.0.0.7 has waited for 2.5 s.']],
])('keeps whole sentences in the headline and folds the rest: %s', (_, shown, folded) => {
  expect(splitHeadline([...shown, ...folded].join(' '))).toEqual([shown.join(' '), folded]);
});

it('cuts a first sentence that is too long after a word, and keeps it whole in the rest', () => {
  const sentences = [`${'x'.repeat(150)} ${sentenceOf(20)}`, sentenceOf(10)];
  expect(splitHeadline(sentences.join(' '))).toEqual([`${'x'.repeat(150)}…`, sentences]);
});

function findingsIn(children: ComponentChildren): unknown[] {
  return toChildArray(children).flatMap((child) => {
    if (typeof child !== 'object') return [];
    return 'finding' in child.props ? [child.props.finding] : findingsIn(child.props.children);
  });
}
