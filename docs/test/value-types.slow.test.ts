/**
 * Each kind of value, in each place that stores or sends one, arrives as its type says, does not compile, or is refused
 * at run time. One generated program has a line for each pair. It is compiled once, and then run.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, expect, it } from 'vitest';

/** `ok`: it arrives. `type`: it does not compile, and would be refused. `run`: it compiles, and is refused. */
type Fate = 'ok' | 'type' | 'run';
/** For `keys`, a value is refused at run time, or the table has the type of what is read. */
type Kind = [type: string, value: string, machine: Fate, call: Fate, keys: string];

const zoned = "Temporal.ZonedDateTime.from('2030-01-02T03:04[Europe/Berlin][u-ca=hebrew]')";
const kinds: Kind[] = [
  ['string', "'tea'", 'ok', 'ok', 'string'],
  ['number', '1.5', 'ok', 'ok', 'number'],
  ['number', 'Number.NaN', 'ok', 'ok', 'run'],
  ['boolean | null', 'null', 'ok', 'ok', 'boolean | null'],
  ['bigint', '1n', 'ok', 'ok', 'run'],
  ['Id', "'a' as Id", 'ok', 'ok', 'Id'],
  ['symbol', 'Symbol()', 'type', 'type', 'run'],
  ['() => void', '() => {}', 'type', 'type', 'run'],
  ['{ run(): void }', '{ run() {} }', 'type', 'type', 'run'],
  ['readonly string[]', "['a']", 'ok', 'ok', 'readonly string[]'],
  ['never[]', '[]', 'ok', 'ok', 'never[]'],
  ['[number, Date]', '[1, new Date(0)]', 'ok', 'ok', '[number, string]'],
  ['Json', '{ a: [{ b: null }] }', 'ok', 'ok', 'Json'],
  ['Tree', '{ at: new Date(0), children: [{ at: new Date(1), children: [] }] }', 'ok', 'ok', 'StoredTree'],
  ['Date', 'new Date(0)', 'ok', 'ok', 'string'],
  ['{ at?: Date | null }', '{ at: new Date(0) }', 'ok', 'ok', '{ at?: string | null }'],
  ['Record<string, Date[]>', '{ a: [new Date(0)] }', 'ok', 'ok', 'Record<string, string[]>'],
  ['Map<string, Date>', "new Map([['a', new Date(0)]])", 'ok', 'ok', 'run'],
  ['ReadonlySet<number>', 'new Set([1])', 'ok', 'ok', 'run'],
  ['Set<{ a: 1 }>', 'new Set([{ a: 1 as const }])', 'type', 'ok', 'run'],
  ['Map<string, URL>', "new Map([['a', new URL('a:b')]])", 'type', 'type', 'run'],
  ['WeakMap<object, 1>', 'new WeakMap()', 'type', 'type', 'run'],
  ['Uint8Array', 'Uint8Array.of(1)', 'ok', 'ok', 'run'],
  ['Buffer', 'Buffer.of(1)', 'type', 'ok', 'run'],
  ['Uint8Array', 'Buffer.of(1)', 'run', 'ok', 'run'],
  ['Float16Array', 'Float16Array.of(1)', 'type', 'ok', 'run'],
  ['ArrayBuffer', 'new ArrayBuffer(1)', 'type', 'ok', 'run'],
  ['[unknown, URL]', "[1, new URL('a:b')]", 'type', 'type', '[unknown, string]'],
  ['Loose<URL>', "{ at: new URL('a:b') }", 'type', 'type', 'Loose<string>'],
  ['RegExp', '/a/', 'type', 'type', 'run'],
  ['URL', "new URL('a:b')", 'type', 'type', 'string'],
  ['Error', "new Error('no')", 'run', 'run', 'run'],
  ['Promise<1>', 'Promise.resolve(1 as const)', 'type', 'type', 'run'],
  ['IteratorObject<number>', '[1].values()', 'type', 'type', 'run'],
  ['Point', 'new Point()', 'run', 'run', 'run'],
  ['Money', 'new Money()', 'type', 'type', '{ cents: number; at: string }'],
  ['unknown', '/a/', 'run', 'run', 'run'],
  ['any', '{ a: 1 }', 'ok', 'ok', 'any'],
  ['Temporal.Instant', `${zoned}.toInstant()`, 'type', 'ok', 'string'],
  ['Temporal.ZonedDateTime', zoned, 'type', 'ok', 'string'],
  ['Temporal.PlainDate', `${zoned}.toPlainDate()`, 'type', 'ok', 'string'],
  ['Temporal.PlainTime', `${zoned}.toPlainTime()`, 'type', 'ok', 'string'],
  ['Temporal.PlainDateTime', `${zoned}.toPlainDateTime()`, 'type', 'ok', 'string'],
  ['Temporal.PlainYearMonth', `${zoned}.toPlainDate().toPlainYearMonth()`, 'type', 'ok', 'string'],
  ['Temporal.PlainMonthDay', `${zoned}.toPlainDate().toPlainMonthDay()`, 'type', 'ok', 'string'],
  ['Temporal.Duration | undefined', "Temporal.Duration.from('PT90M')", 'type', 'ok', 'string | undefined'],
];

/** The code for each place. It passes `box`, of the type `Box`, and returns what has arrived. */
const places = {
  machine: {
    state: 'return play(machine({ initial: box, commands: {} })).state',
    input:
      'let got; play(machine({ initial: {}, commands: { put(_, input: Box) { got = input; } } })).commands.put(box); return got',
    result: 'return play(machine({ initial: {}, commands: { get: () => box } })).commands.get()',
    timer:
      "let got; const game = play(machine({ initial: {}, timers: { ring(_, input: Box) { got = input; } }, commands: { set: (_, ms: number, { after }) => after(ms, 'ring', box) } })); game.commands.set(1); game.advance(1); return got",
    read: 'return await node.read(() => box)',
    watch: 'for await (const got of node.watch(() => box)) return got',
  },
  call: {
    input: "return await typedCalls<{ echo(input: Box): unknown }>(client)('echo', box)",
    result: "served = box; return await typedCalls<{ get(): Promise<Box> }>(client)('get')",
    item: "served = box; for await (const got of typedCalls<{ list(): AsyncGenerator<Box> }>(client).stream('list')) return got",
    update:
      "served = box; for await (const got of typedCalls<{ view(): AsyncGenerator<Update<Box, never>> }>(client).follow('view')) return stateOf(got)",
    topic:
      "for await (const got of createTopics({ load: () => ({ version: 0, state: box }) }).subscribe('a', call)) return stateOf(got)",
    change:
      "createTopics<0, Box>({ load: () => ({ version: 0, state: 0 }) }).publish('a', 1, box); return box",
  },
  keys: {
    value:
      "const keys = store.client.keys<Box>(''); await keys.put('a', box); const got = (await keys.get('a'))!.value; true satisfies Same<typeof got, Read>; return got",
  },
};

/** Programs that must compile, and with `@ts-expect-error` those that must not. */
const programs = `
function queue<T>() {
  return machine({
    initial: { items: [] as T[], byId: new Map<string, { item: T; at: Date }>() },
    timers: { drop(state, item: T) { state.items = state.items.filter((each) => each !== item); } },
    commands: {
      push(state, input: { item: T }, { after }) { state.items.push(input.item); after(1, 'drop', input.item); },
      shift: (state) => ({ item: state.items.shift() }),
    },
  });
}
play(queue<string>()).commands.shift().item satisfies string | undefined;
const holder = <State extends object>(initial: State) => machine({ initial, commands: { get: (state) => ({ state }) } });
const define = <Commands extends Record<string, () => number>>(commands: Commands): Machine<{}, Commands> => machine({ initial: {}, commands });
const select = <State, Value>(from: Node<State, unknown>, query: (state: State) => Value): Promise<Value> => from.read(query);
const keysOf = <T>(prefix: string): Keys<T> => store.client.keys<T>(prefix);
const cached = async <T>(value: T): Promise<T | undefined> => {
  const keys = store.client.keys<{ value: T; tags: T[]; due: Date }>('');
  await keys.update('a', (old) => ({ tags: [value], ...old, value, due: new Date() }));
  const entry = await keys.get('a');
  entry?.value.due satisfies string | undefined;
  return entry?.value.value;
};
const reminders = store.client.keys<{ due: Date }>('');
// @ts-expect-error
await reminders.update('a', (old) => (old && old.due < new Date() ? old : { due: new Date() }));
const issuesOf = (remote: TypedClientCall<{ check(): z.core.$ZodIssue[] }>) => remote('check');
machine({ initial: {}, commands: { check: (_, text: string) => z.email().safeParse(text).error?.issues } });
const tagged = machine({ initial: {}, schemas: { tag: z.array(z.enum(['a'])) }, commands: { tag(_, tags: readonly string[]) {} } });
const tag = (tags: readonly string[]) => play(tagged).commands.tag(tags);
const logs = machine({ initial: {}, commands: { log(_, line: unknown) {}, print(_, line?: any) {}, clear(state) {} } });
play(logs).commands.log('a');
play(logs).commands.log();
play(logs).commands.print(1);
// @ts-expect-error
play(logs).commands.clear({ timeoutMs: 1 });
const delay = z.object({ seconds: z.number().default(0), name: z.string() }).transform(({ seconds, name }) => ({ ms: 1000 * seconds, name }));
const converting = play(machine({
  initial: {},
  schemas: { wait: z.array(delay), parse: z.string().transform((text) => JSON.parse(text)), label: z.object({ tags: z.array(z.string()).default([]), data: z.json(), at: z.date() }) },
  commands: { wait(_, delays: { ms: number; name: string }[]) {}, parse(_, input: { a: number }) {}, label(_, input: { tags: readonly string[]; data: unknown; at: Date }) {} },
}));
const label = (tags: readonly string[]) => converting.commands.label({ tags, data: 1, at: new Date() });
// @ts-expect-error
converting.commands.wait([{ ms: 5, name: 'a' }]);
// @ts-expect-error
converting.commands.parse({ a: 1 });
machine({ initial: { counts: new Map<PropertyKey, number>(), names: new Set<PropertyKey>() }, commands: {} });
const orDate = <T>(value: T) => store.client.keys<T | Date>('').put('a', value);
const fetchFrom = async <T>(remote: TypedClientCall<{ get(): { value: T } }>): Promise<T> => (await remote('get')).value;
const topicsOf = <T>(state: T) => createTopics<T, T[]>({ load: () => ({ version: 0, state }) });
machine({ initial: {} as { format?(): string; label?: { toString(): string }; any: Object }, commands: {} });
const inferred: Keys<{ a: number }> = store.client.keys('');
// @ts-expect-error
const annotated: Keys<{ due: Date }> = store.client.keys('');
// @ts-expect-error
const partly = <T>(item: T) => machine({ initial: { item, at: Temporal.Now.instant() }, commands: {} });

const schemas = { remind: z.iso.datetime().transform(Date.parse), count: z.number().default(1) };
const first = machine({ initial: {}, schemas, commands: { remind: (_, ms: number) => ms, count: (_, by: number) => by, stop() {} } });
const firstNode: Node<{}, typeof first.commands> = await open({ machine: first, id: 'n1', directory: '' });
await firstNode.commands.remind('2030-01-01T09:00:00Z', { timeoutMs: 1 }) satisfies number;
await firstNode.commands.count();
await firstNode.commands.stop(undefined, { timeoutMs: 1 });
play(first).commands.remind('2030-01-01T09:00:00Z');
await simulate(first, { commands: { remind: () => '2030-01-01T09:00:00Z', stop: () => undefined } });
// @ts-expect-error
firstNode.commands.remind(5);
const spread = play(machine({ initial: {}, previous: first, commands: { ...first.commands } }));
spread.commands.remind('2030-01-01T09:00:00Z');
// @ts-expect-error
spread.commands.remind(5);
const replaced = play(machine({ initial: {}, schemas: { remind: z.number() }, commands: { ...first.commands } }));
replaced.commands.remind(5);
replaced.commands.count();
// @ts-expect-error
replaced.commands.remind('2030-01-01T09:00:00Z');
// @ts-expect-error
machine({ initial: {}, schemas: { a: z.number(), b: z.number() }, commands: { a: (state, n: number) => n } });
// @ts-expect-error
machine({ initial: {}, schemas: { a: z.string() }, commands: { a: (state, n: number) => n } });
`;

const start = `
import { embed, type Keys, type Machine, machine, type Node, open } from 'synod';
import { openCluster, play, simulate } from 'synod/testing';
import { createTopics, createWebSocketServer, type Offline, type TypedClientCall, typedCalls, type Update } from '@synod/transport-ws';
import { createWebSocketClient } from '@synod/transport-ws/client';
import { z } from 'zod';
type Same<A, B> = [A, B] extends [B, A] ? true : false;
type Id = string & { readonly brand: unique symbol };
type Json = string | number | null | Json[] | { [name: string]: Json };
interface Loose<At> { at: At; [name: string]: unknown }
interface Tree { at: Date; children: Tree[] }
interface StoredTree { at: string; children: StoredTree[] }
class Point { x = 1; }
class Money { toJSON() { return { cents: 1, at: new Date(0) }; } }
export async function run(directory: string, check: (name: string, box: unknown, use: () => Promise<unknown>) => Promise<void>) {
let served: unknown;
const call = { cursor: undefined, signal: new AbortController().signal };
const stateOf = (update: Update | Offline) => { if (update.type === 'offline') throw update.error; return update.type === 'snapshot' && update.state; };
await using store = await embed({ id: 'n1', directory });
await using cluster = await openCluster(machine({ initial: {}, commands: {} }), { size: 1 });
const node = cluster.node('n1');
await using server = createWebSocketServer({ listen: 0, authenticate: () => ({ id: 'ada' }), onEvent() {} });
typedCalls(server, { echo: (input: unknown) => input, get: () => served, async *list() { yield served; }, async *view() { yield { type: 'snapshot', state: served }; } });
await server.start();
await using client = createWebSocketClient({ url: server.address!.url });
await client.start();
async function onlyCompiled() {${programs}}`.split('\n');

const pairs = kinds.flatMap(([type, value, machine, call, read]) =>
  Object.entries(places).flatMap(([family, codes]) =>
    Object.entries(codes).map(([place, code]) => {
      const name = `${value} as ${type}, in ${family}.${place}`;
      const types = `type Box = { value: ${type} }; type Read = { value: ${read === 'run' ? 'any' : read} };`;
      const line = `{ ${types} const box: Box = { value: ${value} }; await check(${JSON.stringify(name)}, box, async () => { ${code}; }); }`;
      const fate = { machine, call }[family] ?? (read === 'run' ? 'run' : 'ok');
      return { name, family, fate, line };
    }),
  ),
);

const root = fileURLToPath(new URL('../..', import.meta.url));
// Here the packages are found as in a user's project, and the other checks do not look.
const scratch = join(root, `docs/.vitepress/cache/values-${process.pid}`);
const program = join(scratch, 'program.ts');

beforeAll(() => {
  fs.mkdirSync(scratch, { recursive: true });
  // A function for each line keeps the compiler's analysis of the control flow short.
  const lines = pairs.map(({ line }) => `await (async () => ${line})();`);
  fs.writeFileSync(program, [...start, ...lines, '}'].join('\n'));
});

afterAll(async () => {
  await cleanUp();
  fs.rmSync(scratch, { recursive: true, force: true });
});

it('the compiler refuses exactly the types that are provably wrong', async () => {
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    target: 'esnext',
    module: 'nodenext',
    types: ['node'],
  };
  fs.writeFileSync(join(scratch, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: [program] }));
  const compiler = [process.execPath, join(root, 'node_modules/typescript/bin/tsc'), '--singleThreaded'];
  const { stdout } = await new Subprocess(compiler, { cwd: scratch }).ended;
  const refused = Array.from(
    stdout.matchAll(/program\.ts\((\d+),.*/g),
    ([message, line]) => pairs[Number(line) - start.length - 1]?.name ?? message,
  );
  const wrong = pairs.filter(({ fate }) => fate === 'type').map(({ name }) => name);
  expect(stdout).not.toMatch(/Expected \d arguments/);
  expect([...new Set(refused).symmetricDifference(new Set(wrong))]).toEqual([]);
});

it('each value arrives, or is refused', async () => {
  const seen = new Map<string, [sent: unknown, arrived: unknown]>();
  const { run } = await import(program);
  await run(
    await temporaryDirectory('values'),
    async (name: string, box: unknown, use: () => Promise<unknown>) => {
      seen.set(name, [box, await use().catch(() => 'refused')]);
    },
  );
  // `inspect` shows the classes, but only the text of a Temporal value shows its fields.
  const show = (box: unknown) => `${inspect(box, { depth: null })} ${String(Object(box).value)}`;
  for (const { name, family, fate } of pairs) {
    const [sent, arrived] = seen.get(name) ?? [];
    const expected = fate !== 'ok' ? 'refused' : family === 'keys' ? JSON.parse(JSON.stringify(sent)) : sent;
    expect.soft(show(arrived), name).toBe(show(expected));
  }
});
