/** A command with only a put takes a shorter path than other transactions, which must make no difference. */
import { deepStrictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { encodeTagged, encodeTransaction, KvStateMachine } from '../../src/kv/index.js';
import { anyControl, anyTransaction, encodeControl, largePut } from './support/commands.js';

const anyTag = fc.record(
  { origin: fc.nat(), request: fc.nat(), ifMetadataVersion: fc.nat(1), quotaBytes: fc.nat(200_000) },
  { requiredKeys: ['origin', 'request'] },
);
const anyStep = fc.tuple(fc.oneof(anyTransaction, largePut, anyControl), fc.option(anyTag));

/** Never runs in a transaction without compares, but rules out the shorter path. */
const unusedRead = { type: 'range', key: Uint8Array.of(97) } as const;

/** Returns a function that applies a command to a new store, and returns all that can be observed afterwards. */
function observedStore() {
  const machine = new KvStateMachine();
  const events: unknown[] = [];
  machine.subscribe({
    onChange: (revision, changes) => events.push({ revision, changes }),
    onResult: (...reported) => events.push(reported),
  });
  return (index: number, command: Uint8Array) => {
    const result = machine.apply(index, command);
    const { revision, compactRevision, historyBytes, changeCounts } = machine;
    const counters = { revision, compactRevision, historyBytes, changeCounts };
    return { result, events: events.splice(0), digest: machine.digest(), counters };
  };
}

it('a single put has the result, events, digest and counters of a transaction', async () => {
  await fc.assert(
    fc.property(fc.array(anyStep, { maxLength: 60, size: 'max' }), (steps) => {
      const direct = observedStore();
      const general = observedStore();
      for (const [at, [step, tag]] of steps.entries()) {
        const encode = (command: typeof step) => {
          const bytes = 'type' in command ? encodeControl(command) : encodeTransaction(command);
          return tag === null ? bytes : encodeTagged(bytes, tag);
        };
        const hasOneBranch = !('type' in step) && step.failure === undefined;
        const longer = hasOneBranch ? { ...step, failure: [unusedRead] } : step;
        deepStrictEqual(direct(at + 1, encode(step)), general(at + 1, encode(longer)));
      }
    }),
    { numRuns: 40 },
  );
});
