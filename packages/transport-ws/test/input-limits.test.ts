/** The limits on the input of a schema: `membersMax` and `bytes` of `withSchema`. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { type ClientCall, type InputLimits, typedCalls, withSchema } from '../src/index.js';
import { closeNodes, startPair } from './test-node.js';
import { serve, startClient, startServer } from './test-server.js';

afterEach(closeNodes);

const tooLarge = { code: 'TOO_LARGE', effect: 'none', retryable: false };
const picture = new Uint8Array(1_000_000);

/** Serves a schema that accepts everything. */
async function connect(limits?: InputLimits) {
  const hub = await startServer();
  const validate = vi.fn((value: unknown) => ({ value }));
  const checked = withSchema({ '~standard': { validate } }, () => 'passed', limits);
  const wrapped = (value: unknown, call: ClientCall) => checked(value, { ...call });
  const call = serve(hub, { checked, wrapped })(await startClient(hub.url));
  return { call, validate };
}

describe('membersMax', () => {
  it('is 10,000 on a server, and a larger input never reaches the schema', async () => {
    const { call, validate } = await connect();
    await expect(call('checked', Array(10_001).fill(0))).rejects.toMatchObject(tooLarge);
    await expect(call('checked', Array(10_001).fill(0))).rejects.toThrow(/10000 members.*membersMax/);
    await expect(call('wrapped', Array(10_001).fill(0))).rejects.toThrow();
    expect(validate).not.toHaveBeenCalled();
    expect(await call('checked', Array(10_000).fill(0))).toBe('passed');
  });

  it.each([
    { shape: 'nested arrays and objects', input: [{ a: [1, 2] }], members: 4 },
    { shape: 'collections', input: new Map([[[1], new Set([2, 3])]]), members: 5 },
    { shape: 'a typed array', input: { a: new Float64Array(5) }, members: 6 },
    {
      shape: 'an array below long keys',
      input: { ['a'.repeat(200)]: { ['b'.repeat(400)]: [1, 2] } },
      members: 8,
    },
    { shape: 'values without keys', input: ['text', new Date(), new ArrayBuffer(9)], members: 3 },
  ])('counts $members members in $shape', async ({ input, members }) => {
    const [wide, narrow] = [
      await connect({ membersMax: members }),
      await connect({ membersMax: members - 1 }),
    ];
    expect(await wide.call('checked', input)).toBe('passed');
    await expect(narrow.call('checked', input)).rejects.toMatchObject(tooLarge);
  });

  it('counts the methods of a Buffer, which a schema for objects takes for keys', async () => {
    const { call } = await connect();
    await expect(call('checked', Array(1000).fill(Buffer.alloc(0)))).rejects.toMatchObject(tooLarge);
  });

  it('applies in the mesh only if it is given', async () => {
    const { a, b } = await startPair();
    const methods = {
      open: withSchema(z.array(z.number()), ({ length }) => length),
      limited: withSchema(z.array(z.number()), ({ length }) => length, { membersMax: 2 }),
    };
    typedCalls(b.transport, methods);
    const call = typedCalls<typeof methods>(a.transport);
    expect(await call('b', 'open', Array(10_001).fill(0))).toBe(10_001);
    await expect(call('b', 'limited', [1, 2, 3])).rejects.toMatchObject(tooLarge);
  });
});

describe('bytes', () => {
  it.each([
    ['', picture],
    ['picture', { picture }],
    ['files.*.content', { files: [{ content: picture }] }],
  ])('is advised with the field "%s" in the refusal of an undeclared picture', async (field, input) => {
    const { call } = await connect();
    await expect(call('checked', input)).rejects.toThrow(`bytes: ["${field}"]`);
    await expect(call('checked', input)).rejects.not.toThrow('membersMax');
  });

  it.each([
    { field: '', declared: picture, other: [picture] },
    { field: 'picture', declared: { picture }, other: { picture: { picture } } },
    { field: 'picture', declared: { picture }, other: { picture, tags: picture } },
    { field: 'picture', declared: { picture }, other: { picture: Array(10_000).fill(0) } },
    { field: 'user.avatar', declared: { user: { avatar: picture } }, other: { user: picture } },
    { field: 'pictures.*', declared: { pictures: [picture, picture] }, other: { pictures: picture } },
    { field: '*.content', declared: [{ content: picture }, { content: picture }], other: [picture] },
  ])('$field exempts its typed arrays, and nothing else', async ({ field, declared, other }) => {
    const { call } = await connect({ bytes: [field] });
    expect(await call('checked', declared)).toBe('passed');
    await expect(call('checked', other)).rejects.toMatchObject(tooLarge);
  });
});

it.each([
  [{ membersMax: -1 }, 'membersMax is -1'],
  [{ bytes: 'picture' }, 'bytes is "picture"'],
  [{ bytes: [1] }, 'bytes[0] is 1'],
  [{ memberMax: 1 }, 'memberMax'],
])('withSchema refuses the limits %o', (limits, message) => {
  expect(() => withSchema(z.unknown(), () => {}, limits as InputLimits)).toThrow(message);
});

it('a File is refused with the way to send its bytes', async () => {
  const { call } = await connect({ bytes: ['picture'] });
  await expect(call('checked', { picture: new File([], 'a') })).rejects.toThrow(
    /picture .* a File.*bytes\(\)/,
  );
});
