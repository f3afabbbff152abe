import { cleanUp, requireProgram } from '@synod/testing/internal/processes';
import { afterAll, describe, test } from 'vitest';
import { elections, locks, registry } from './coordination-cases.js';
import { lostMessages, otherProcesses, silentNetwork, stoppingMembers } from './failure-cases.js';
import { keys, watches } from './keys-cases.js';
import { authentication, compaction, largeAmounts } from './store-cases.js';
import { type Define, Fixture, type Target } from './target.js';

interface SuiteOptions {
  /** Leaves out the tests that wait for timeouts or need other programs. */
  readonly isQuick?: boolean;
  /** A program without which the tests are skipped. */
  readonly program?: string;
}

/** Defines the tests for the store that `start` starts. */
export function describeClient(
  start: () => Promise<Target>,
  { isQuick = false, program }: SuiteOptions = {},
): void {
  let starting: Promise<Target> | undefined;
  const it: Define = (name, body) =>
    test(name, async (context) => {
      if (program !== undefined) requireProgram(context, program, 'etcd-server');
      starting ??= start();
      await body(new Fixture(await starting, context), context);
    });
  afterAll(async () => {
    await (await starting?.catch(() => undefined))?.close();
    await cleanUp();
  });
  describe.concurrent('side by side', () => {
    if (!isQuick) for (const define of [silentNetwork, otherProcesses]) define(it);
    for (const define of [keys, watches, locks, elections, registry, lostMessages]) define(it);
  });
  if (isQuick) return;
  describe('large amounts', () => largeAmounts(it));
  describe('compaction', () => compaction(it));
  describe('members that stop', () => stoppingMembers(it));
  describe('authentication', () => authentication(it));
}
