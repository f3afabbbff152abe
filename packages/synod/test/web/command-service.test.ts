/** How a server passes the commands of users to its node, and what it tells them of failures. */
import { setImmediate } from 'node:timers/promises';
import { type Effect, SynodError } from '@synod/core';
import { expect, it, vi } from 'vitest';
import { CommandService, type ServiceParts } from '../../src/web/command-service.js';

const request = { session: 's', number: 1, input: undefined };
const callerOf = (from: string, signal = new AbortController().signal) => ({ from, signal });

function serviceWith(call: ServiceParts['call']) {
  const report = vi.fn();
  return { report, service: new CommandService({ call, report, newSessionId: () => 's' }) };
}

it('a user has one call at the node, even after aborting it, and delays no other user', async () => {
  const atNode = new Map<string, (value?: unknown) => void>();
  const { service } = serviceWith((name) => new Promise((resolve) => atNode.set(name, resolve)));
  const leaving = new AbortController();
  const calls = Promise.allSettled([
    service.run('first', request, callerOf('ada', leaving.signal)),
    service.run('left', request, callerOf('ada', leaving.signal)),
    service.open('next', callerOf('ada')),
    service.run('other', request, callerOf('bob')),
  ]);
  await setImmediate();
  leaving.abort();
  await setImmediate();
  expect([...atNode.keys()]).toEqual(['first', 'other']);
  atNode.get('first')?.();
  await setImmediate();
  expect([...atNode.keys()]).toEqual(['first', 'other', 'next']);
  for (const resolve of atNode.values()) resolve();
  await calls;
});

it.each<[code: string, effect: Effect, retryable: boolean]>([
  ['TIMED_OUT', 'unknown', true],
  ['CLOSED', 'none', true],
  ['OVERLOADED', 'none', true],
  ['STORAGE_FULL', 'none', false],
  ['INVALID_INPUT', 'none', false],
  ['UNKNOWN_COMMAND', 'none', false],
])(
  "the node's error %s ends only one attempt, and reveals its code and effect",
  async (code, effect, retryable) => {
    const error = new SynodError({ code, effect, message: 'a secret', cause: 'a secret' });
    const { service, report } = serviceWith(() => Promise.reject(error));
    const told = await service.run('bid', request, callerOf('ada')).catch((thrown) => thrown);
    expect(told).toMatchObject({ code, effect, retryable, message: 'bid failed on the server' });
    expect(told.cause).toBeUndefined();
    expect(report.mock.calls).toEqual(retryable ? [] : [['bid', error]]);
  },
);

it.each([
  ['TIMED_OUT', true],
  ['UNKNOWN_COMMAND', true],
  ['STORAGE_FULL', false],
])('a session that fails to open with %s leaves the command without effect', async (code, retryable) => {
  const { service } = serviceWith(() =>
    Promise.reject(new SynodError({ code, effect: 'unknown', message: '' })),
  );
  await expect(service.open('bid', callerOf('ada'))).rejects.toMatchObject({
    code,
    effect: 'none',
    retryable,
  });
});
