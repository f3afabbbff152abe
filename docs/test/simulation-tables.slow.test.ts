/**
 * The tables of the guide "How Synod is tested" are generated from the comments of the source. After changes of the
 * source, update them with `vitest -u`.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { expectedSituations, faultKinds } from '@synod/testing/simulation';
import { expect, it } from 'vitest';
import { expectGeneratedPart } from '../../.config/generated-part.js';

const page = '../contributing/how-synod-is-tested.md';
const folder = new URL('../../packages/testing/src/simulation/', import.meta.url);
const sources = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
  .sort()
  .map((name) => readFileSync(new URL(name, folder), 'utf8'));

/** A member of a union type, with the comment above it. */
const faultMember = /\/\*\*((?:(?!\*\/)[\s\S])+)\*\/\s*\|\s*\{\s*readonly type: '(\w+)';?([^{}]*)\}/g;
/** The same for a member that is a separate interface. */
const faultInterface =
  /\/\*\*((?:(?!\*\/)[\s\S])+)\*\/\s*export interface \w+ \{\s*(?:\/\*\*[^*]*\*\/\s*)?readonly type: '(\w+)';([^{}]*)\}/g;
const nameMember = /\/\*\*((?:(?!\*\/)[\s\S])+)\*\/\s*\|\s*'([^']+)'/g;

it('the table of faults contains all kinds with their comments', () => {
  const members = new Map<string, readonly [string, string]>();
  for (const source of sources) {
    for (const [, comment = '', kind = '', fields = ''] of [
      ...source.matchAll(faultMember),
      ...source.matchAll(faultInterface),
    ]) {
      if (faultKinds.some((known) => known === kind) && !members.has(kind))
        members.set(kind, [sentence(comment), fieldsOf(fields)]);
    }
  }
  expect([...members.keys()].sort()).toEqual([...faultKinds].sort());
  const rows = faultKinds.map((kind) => {
    const [comment, fields] = members.get(kind) ?? ['', ''];
    return `| \`${kind}\` | ${comment} | ${fields} |`;
  });
  expectGeneratedPart(page, 'faults', table(['fault', 'what happens', 'parameters'], rows));
});

it('the table of rules contains all invariants', () => {
  const source = sources.find((text) => text.includes('export type InvariantName =')) ?? '';
  const union = /export type InvariantName =([\s\S]*?);/.exec(source)?.[1] ?? '';
  const rules = [...union.matchAll(nameMember)];
  expect(rules.length).toBeGreaterThan(10);
  expect(rules.length).toBe([...union.matchAll(/\|\s*'/g)].length);
  const rows = rules.map(([, comment = '', name = '']) => `| ${name} | ${sentence(comment)} |`);
  expectGeneratedPart(page, 'rules', table(['rule', 'meaning'], rows));
});

it('the list of situations is complete', () => {
  expect(new Set(expectedSituations).size).toBe(expectedSituations.length);
  expectGeneratedPart(page, 'situations', expectedSituations.join(' · '));
});

function sentence(comment: string): string {
  return comment
    .replaceAll(/\s*\n\s*\*?\s*/g, ' ')
    .replaceAll(/\{@link (\w+)\}/g, '`$1`')
    .trim()
    .replaceAll('|', '\\|');
}

function fieldsOf(fields: string): string {
  const names = [...fields.matchAll(/readonly (\w+)\??:/g)].map(([, name = '']) => `\`${name}\``);
  return names.join(', ');
}

function table(head: readonly string[], rows: readonly string[]): string {
  return [`| ${head.join(' | ')} |`, `|${' --- |'.repeat(head.length)}`, ...rows, ''].join('\n');
}
