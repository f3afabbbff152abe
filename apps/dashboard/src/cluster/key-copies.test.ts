import { afterEach, expect, it, vi } from 'vitest';
import type { ClusterDocument } from '../gateway/documents.js';
import { isOutOfDate, type KeyCopies, pauseMsAfter, readCopies } from './key-copies.js';

afterEach(() => vi.unstubAllGlobals());

const running = (id: string) => ({ id, reachable: true, status: { state: 'running' } });
const clusterOf = (nodes: readonly object[], faults: readonly object[] = []) =>
  ({ nodes, gateway: { faults } }) as ClusterDocument;
const put = (revision: number, modRevision: number, value = 'a') => ({
  revision,
  changes: [{ type: 'put', modRevision, value, valueBase64: Buffer.from(value).toString('base64') }],
});
const deleted = (revision: number) => ({ revision, changes: [{ type: 'delete', modRevision: revision }] });
const absent = (revision: number) => ({ revision, changes: [] });

/** Reads from as many nodes as there are answers. */
function readWith(answers: readonly object[], before?: KeyCopies, key = 'k'): Promise<KeyCopies> {
  const responses = answers.map((body) => Response.json(body, { status: 'error' in body ? 500 : 200 }));
  vi.stubGlobal('fetch', async () => responses.shift());
  return readCopies(clusterOf(answers.map((_, at) => running(`n${at + 1}`))), key, before);
}

it.each([
  ['an older value', put(5, 5), put(9, 7), true],
  ['no value yet', absent(5), put(9, 7), true],
  ['a deleted value', put(5, 5), deleted(9), true],
  ['a value whose deletion is compacted', put(5, 5), absent(9), true],
  ['the same value', put(5, 5), put(9, 5), false],
  ['the same deletion', deleted(5), absent(9), false],
])('compares the copy of a node that is behind, and has %s', async (_, behind, ahead, expected) => {
  const copies = await readWith([behind, ahead]);
  expect([...copies.byNode.values()].map((copy) => isOutOfDate(copy, copies))).toEqual([expected, false]);
});

it('keeps long values whole, and describes those without text', async () => {
  const notText = { revision: 2, changes: [{ type: 'put', modRevision: 2, valueBase64: '/w==' }] };
  const values = ['ü'.repeat(5000), 'a\nb', '', '\0\x01'].map((value) => put(2, 2, value));
  const { byNode } = await readWith([...values, notText, absent(2)]);
  expect([...byNode.values()].map(({ text }) => text)).toEqual([
    'ü'.repeat(5000),
    'a\nb',
    'empty',
    'binary, 2 bytes',
    'binary, 1 byte',
    'not set',
  ]);
});

it('keeps the last known copy of a node that fails, but not for another key', async () => {
  const before = await readWith([put(2, 2)]);
  const failed = [{ error: { code: 'NODE_UNREACHABLE' } }];
  expect((await readWith(failed, before)).byNode.get('n1')).toMatchObject({ text: 'a', isLastKnown: true });
  expect((await readWith(failed, before, 'other')).byNode.size).toBe(0);
});

it('forgets all copies when a node refuses the user', async () => {
  const before = await readWith([put(2, 2), put(2, 2)]);
  const copies = await readWith([put(2, 2), { error: { code: 'UNAUTHORIZED' } }], before);
  expect(copies).toEqual({ key: 'k', byNode: new Map(), refusal: 'no access' });
});

it('reads every key that the form can send, and calls a longer one too long', async () => {
  expect((await readWith([put(2, 2)], undefined, '('.repeat(14_000))).byNode.size).toBe(1);
  expect((await readWith([put(2, 2)], undefined, "'".repeat(5000))).refusal).toBe('too long');
});

it('names the node in a stale read, and asks no node that is paused, down or starting', async () => {
  const fetchMock = vi.fn(async (_url: string) => Response.json(absent(1)));
  vi.stubGlobal('fetch', fetchMock);
  const down = { ...running('n3'), reachable: false };
  const starting = { ...running('n4'), status: { state: 'starting' } };
  await readCopies(clusterOf([running('n1'), running('n2'), down, starting], [{ id: 'pause-n2' }]), 'a&b');
  expect(fetchMock.mock.calls.map(([url]) => url)).toEqual([
    'v1/history?key=a%26b&limit=1&consistency=stale&node=n1',
  ]);
});

it('reads a large value less often, except just after a copy has become out of date', () => {
  const large = { text: '', isDescription: false, bytes: 1e6, isLastKnown: false };
  const copiesAt = (...revisions: number[]) => ({
    key: 'k',
    byNode: new Map(
      revisions.map((revision, at) => [`n${at}`, { ...large, revision, modRevision: revision }]),
    ),
  });
  expect(pauseMsAfter(copiesAt(3, 2), copiesAt(2, 2))).toBe(0);
  expect(pauseMsAfter(copiesAt(4, 2), copiesAt(3, 2))).toBe(5000);
  expect(pauseMsAfter(copiesAt(4, 4), copiesAt(4, 2))).toBe(5000);
});
