/** The description of a validation's issues. */
import { expect, it } from 'vitest';
import { describeIssues } from './schema.js';

it('names each issue with its path', () => {
  const issues = [{ message: 'too short' }, { message: 'missing', path: ['rows', { key: 0 }] }];
  expect(describeIssues({ issues })).toBe('too short; rows.0: missing');
});

it('stays short for many issues below a long key', () => {
  const text = describeIssues({
    issues: Array(1000).fill({ message: 'missing', path: ['k'.repeat(10_000)] }),
  });
  expect(text).toMatch(/: missing; and 980 more$/);
  expect(text.length).toBeLessThan(5000);
});
