import type { Entry } from '@synod/core';
import { describe, expect, it, vi } from 'vitest';
import { add } from './counter.js';
import { settled } from './scripted-engine.js';
import { openSolo, stateOf } from './single-node.js';

function command(index: number, proposal?: number): Entry {
  const entry = { index, term: 1, kind: 'command' as const, data: add(1) };
  return proposal === undefined ? entry : { ...entry, proposal };
}

const note = (text: string) => ({ from: 'n1', to: 'n2', text });

/** Opens a replica whose engine returns only effects emitted by the test. Any input starts a turn. */
async function openScripted(options: Parameters<typeof openSolo>[0] = {}) {
  const solo = await openSolo({ actsAlone: false, ...options });
  const emit = async (effects: Parameters<typeof solo.engine.emit>[0]) => {
    solo.engine.emit(effects);
    solo.node.campaign();
    await settled();
  };
  return { ...solo, emit };
}

describe('order of effects', () => {
  it('sends while it saves, and sends what a receipt releases in the next turn', async () => {
    const { engine, transport, saves, emit } = await openScripted({ holdsSaves: true });
    engine.onStep = ({ type }) => type === 'saved' && engine.emit({ send: [note('vote')] });
    await emit({ save: engine.write(command(1)), send: [note('append')] });
    expect(transport.notes()).toEqual(['append']);
    expect(engine.inputsOf('saved')).toEqual([]);
    await saves.release();
    expect(transport.notes()).toEqual(['append', 'vote']);
    expect(engine.inputsOf('saved')).toEqual([{ type: 'saved', receipt: { sequence: 1 } }]);
  });

  it('takes no effects while savesInFlightMax saves are pending, and continues when one is durable', async () => {
    const { engine, transport, saves, emit, node } = await openScripted({
      holdsSaves: true,
      limits: { savesInFlightMax: 2 },
    });
    await emit({ save: engine.write() });
    await emit({ save: engine.write() });
    await emit({ send: [note('third')] });
    expect(transport.notes()).toEqual([]);
    expect(node.status().savesInFlight).toBe(2);
    await saves.release();
    expect(transport.notes()).toEqual(['third']);
  });

  it('combines all messages to one peer of one turn in one payload, and splits large ones', async () => {
    const { transport, emit } = await openScripted({ limits: { payloadBytesGoal: 40 } });
    const notes = Array.from({ length: 4 }, (_, number) => note(`note ${number} of 4`));
    await emit({ send: [...notes.slice(0, 2), { from: 'n1', to: 'n3', text: 'other' }] });
    expect(transport.sent.map(({ to, lane }) => `${to} ${lane}`)).toEqual(['n2 protocol', 'n3 protocol']);
    transport.sent.length = 0;
    await emit({ send: notes });
    expect(transport.sent.length).toBe(2);
    expect(transport.notes()).toEqual(notes.map(({ text }) => text));
  });

  it('reports an unreachable peer to the engine, once per tick', async () => {
    const { engine, transport, emit, tick } = await openScripted();
    transport.takes = false;
    await emit({ send: [note('a')] });
    await emit({ send: [note('b')] });
    expect(engine.inputsOf('peerUnreachable')).toEqual([{ type: 'peerUnreachable', peer: 'n2' }]);
    await tick();
    await emit({ send: [note('c')] });
    expect(engine.inputsOf('peerUnreachable').length).toBe(2);
  });

  it('applies entries in order, reports the applied index, and skips entries without a command', async () => {
    const { engine, counter, emit, node } = await openScripted();
    await emit({
      committed: [command(1), { index: 2, term: 1, kind: 'noop', data: new Uint8Array() }, command(3)],
    });
    expect(counter.commands).toBe(2);
    expect(engine.inputsOf('applied')).toEqual([{ type: 'applied', through: 3 }]);
    expect(node.appliedIndex).toBe(3);
  });

  it('stops if there is a gap between committed entries', async () => {
    const { counter, emit, node } = await openScripted();
    await emit({ committed: [command(1)] });
    await emit({ committed: [command(3)] });
    expect(counter.commands).toBe(1);
    await expect(node.failed).rejects.toMatchObject({ code: 'REPLICA_FAILED' });
  });

  it('yields to the event loop between slices of a long backlog', async () => {
    const { counter, engine, node } = await openScripted({ limits: { applyEntriesMax: 100 } });
    const seen: number[] = [];
    let isWatching = true;
    const watch = () => {
      seen.push(counter.commands);
      if (isWatching) setImmediate(watch);
    };
    engine.emit({ committed: Array.from({ length: 1000 }, (_, position) => command(position + 1)) });
    node.campaign();
    watch();
    await settled(30);
    isWatching = false;
    expect(counter.commands).toBe(1000);
    expect(new Set(seen).size).toBeGreaterThanOrEqual(10);
    expect(seen).toContain(500);
  });

  it('yields to the event loop after each slow command', async () => {
    const { counter, clock, emit } = await openScripted();
    const seen = new Set<number>();
    vi.spyOn(clock, 'now').mockImplementation(() => {
      setImmediate(() => seen.add(counter.commands));
      return 100 * counter.commands;
    });
    await emit({ committed: [command(1), command(2), command(3)] });
    await settled(10);
    expect([...seen]).toEqual(expect.arrayContaining([1, 2, 3]));
  });

  it('answers a read only after the engine has returned it', async () => {
    const { engine, counter, emit, node } = await openScripted();
    const read = node.read(() => counter.total);
    await settled();
    const context = engine.inputsOf('read')[0]?.context ?? 0;
    await emit({ committed: [command(1), command(2)] });
    expect(await stateOf(read)).toBe('pending');
    await emit({ reads: [{ context, index: 2 }] });
    expect(await read).toBe(2);
  });
});

describe('a stalled disk', () => {
  it('limits the accepted payloads and reports dropped ones', async () => {
    const { engine, emit, transport, events } = await openScripted({
      holdsSaves: true,
      limits: { savesInFlightMax: 1, stalledBytesMax: 20 },
    });
    await emit({ save: engine.write() });
    const payload = new Uint8Array([1, 3, 0x61, 0x61, 0x61, 0, 0]);
    for (let round = 0; round < 5; round++) transport.handler.onPayload('n2', payload);
    expect(engine.inputsOf('receive').length).toBe(2);
    expect(events.filter(({ event }) => event.type === 'payloadDropped').length).toBe(3);
  });
});
