import type { EngineMessage } from '@synod/core';
import { expect, it } from 'vitest';
import { Outbox } from './outbox.js';

const message = { from: 'n1', to: 'n2' };
const save = { receipt: { sequence: 1 }, entries: [] };

it('ignores the receipt of a save that the host has not taken yet', () => {
  const outbox = new Outbox<EngineMessage>();
  outbox.sendWhenSaved(message);
  outbox.saved(1);
  expect(outbox.take(save, false, 0)?.send).toEqual([]);
  outbox.saved(1);
  expect(outbox.take(undefined, false, 0)?.send).toEqual([message]);
});

it('withdraws a message before, during and after its save', () => {
  const outbox = new Outbox<EngineMessage>();
  outbox.sendWhenSaved(message);
  outbox.take(save, false, 0);
  outbox.sendWhenSaved(message);
  outbox.take({ ...save, receipt: { sequence: 2 } }, false, 0);
  outbox.sendWhenSaved(message);
  outbox.saved(1);
  outbox.removeUnsent(() => true);
  outbox.saved(2);
  expect(outbox.take(undefined, false, 0)).toBeUndefined();
});
