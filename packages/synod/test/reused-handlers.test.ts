/** A definition that takes over the commands and timers of another machine. */
import { expect, it } from 'vitest';
import { machine, type StandardSchema } from '../src/index.js';
import { play } from '../src/testing.js';

function withSign(sign: number): StandardSchema<number> {
  const validate = (value: unknown) =>
    typeof value === 'number' && Math.sign(value) === sign
      ? { value }
      : { issues: [{ message: 'wrong sign' }] };
  return { '~standard': { version: 1, vendor: 'test', validate } };
}

const first = machine({
  initial: { highest: 0, closed: [] as string[] },
  timers: { close: ({ closed }, id: string) => void closed.push(id) },
  schemas: { bid: withSign(1) },
  commands: {
    bid: (state, amount: number) => (state.highest = amount),
    end: (_, id: string, { after }) => after(10, 'close', id),
  },
});
const initial = { ...first.initial, bids: 0 };
const invalid = expect.objectContaining({ code: 'INVALID_INPUT' });

it('a command keeps its schema, also under another name and in a third version', () => {
  const second = machine({ initial, previous: first, timers: first.timers, commands: { ...first.commands } });
  const third = machine({ initial, commands: { offer: second.commands.bid } });
  expect(() => play(second).commands.bid(-1)).toThrow(invalid);
  expect(() => play(third).commands.offer(-1)).toThrow(invalid);
  expect(play(third).commands.offer(1)).toBe(1);
});

it('a new schema replaces the old one, in the new machine only', () => {
  const commands = { bid: first.commands.bid };
  const second = machine({ initial, commands, schemas: { bid: withSign(-1) } });
  expect(play(second).commands.bid(-1)).toBe(-1);
  expect(() => play(second).commands.bid(1)).toThrow(invalid);
  expect(play(machine({ initial, commands })).commands.bid(1)).toBe(1);
});

it('a function that serves several commands gets a schema only where one is declared', () => {
  const echo = (_: object, value: number) => value;
  const checked = machine({ initial, commands: { a: echo, b: echo }, schemas: { a: withSign(1) } });
  expect(play(checked).commands.b(-1)).toBe(-1);
  expect(play(machine({ initial, commands: { a: echo } })).commands.a(-1)).toBe(-1);
  expect(String(checked.commands.a)).toBe(String(echo));
});

it('timers keep the types of their names and inputs', () => {
  const same = machine({
    initial,
    previous: first,
    timers: first.timers,
    commands: {
      ...first.commands,
      count: (state) => ++state.bids,
      // @ts-expect-error The input of this timer is a string.
      wrong: (_, id: number, { after }) => after(10, 'close', id),
    },
  });
  const more = machine({
    initial,
    previous: first,
    timers: {
      ...first.timers,
      count(state, by: number) {
        state.bids += by;
      },
    },
    commands: {
      ...first.commands,
      count: (_, by: number, { at, now }) => at(now + 10, 'count', by),
    },
  });
  expect(play(same).commands.count()).toBe(1);
  const game = play(more);
  game.commands.end('lamp');
  game.commands.count(2);
  game.advance(10);
  expect(game.state).toMatchObject({ closed: ['lamp'], bids: 2 });
});
