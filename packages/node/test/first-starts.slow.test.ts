/**
 * A directory that was once started with other nodes never founds a cluster alone. The table combines the first start of
 * the node x, the point at which x stops before its admission, and its next start.
 */
import type { NodeId } from '@synod/core';
import type { MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it } from 'vitest';
import { AddressedNodes, addressOf, type Way } from './addressed-nodes.js';
import { engineNames } from './engines.js';
import { hang } from './nodes.js';

type Options = readonly [way: Way, listed: readonly NodeId[]];

interface FirstStart {
  /** Starts the other nodes. */
  readonly prepare: (nodes: AddressedNodes) => Promise<void> | void;
  /** The options with which x can enter the cluster of a and b. */
  readonly right: Options;
  /** The options of the first start, if they differ. */
  readonly first?: Options;
}

const all = ['a', 'b', 'x'];
const mistyped = ['a', 'q', 'x'];

const firstStarts: Record<string, FirstStart> = {
  'peers, as a founder': { prepare: startFounders('peers'), right: ['peers', all] },
  'peers, as a newcomer': { prepare: found, right: ['peers', all] },
  join: { prepare: found, right: ['join', ['a']] },
  'join, and peers later': { prepare: found, first: ['join', ['a']], right: ['peers', all] },
  'join, after members.add': { prepare: foundAndAdd(false), right: ['join', ['a']] },
  'join, where members.add is required': { prepare: foundAndAdd(true), right: ['join', ['a']] },
  new: { prepare: startFounders('new'), right: ['new', all] },
  existing: { prepare: foundAndAdd(true), right: ['existing', all] },
  'wrong peers': { prepare: startFounders('peers'), first: ['peers', mistyped], right: ['peers', all] },
  'wrong new': { prepare: startFounders('new'), first: ['new', mistyped], right: ['new', all] },
  'wrong join': { prepare: foundTwoClusters, first: ['join', ['other']], right: ['join', ['a']] },
};

/** Each of these keeps x from getting any further. */
const stops: Record<string, (storage: MemoryNodeStorage, nodes: AddressedNodes) => void> = {
  'after its first write': ({ incarnations }) => {
    const { mark } = incarnations;
    incarnations.mark = async (name, text) => await mark(name, text).then(hang);
    incarnations.record = hang;
  },
  'before it has an answer to its join': (_, nodes) => {
    nodes.losesJoinAnswers = true;
    nodes.connects = false;
  },
  'before its first connection': (_, nodes) => {
    nodes.connects = false;
  },
  'while it stores its admission': ({ incarnations }) => {
    incarnations.admit = hang;
  },
};

const startsAlone: readonly Options[] = [
  ['none', []],
  ['peers', ['x']],
  ['new', ['x']],
];

describe.each(engineNames)('%s', (engine) => {
  describe.each(Object.entries(firstStarts))(
    'a first start with %s',
    (_, { prepare, right, first = right }) => {
      describe.each(Object.entries(stops))('that stops %s', (_, stop) => {
        async function interrupted(): Promise<AddressedNodes> {
          const nodes = new AddressedNodes(engine);
          await prepare(nodes);
          nodes.launch('x', ...first, { breakStorage: (storage) => stop(storage, nodes) });
          await nodes.pass(1000);
          nodes.crash('x');
          nodes.connects = true;
          nodes.losesJoinAnswers = false;
          expect(nodes.isAdmitted('x')).toBe(false);
          return nodes;
        }

        it('continues with the right options', async () => {
          await expectToEnter(await interrupted(), right);
        });

        it('is refused alone, and can still continue', async () => {
          const nodes = await interrupted();
          for (const alone of startsAlone) {
            nodes.launch('x', ...alone);
            await nodes.until(() => nodes.failures.has('x') || nodes.isAdmitted('x'));
            expect(nodes.failures.get('x'), alone[0]).toBe('INVALID_ARGUMENT');
          }
          await expectToEnter(nodes, right);
        });
      });

      it('leaves no trace in the cluster before its first write is durable', async () => {
        const nodes = new AddressedNodes(engine);
        await prepare(nodes);
        await nodes.pass(100);
        const { members } = nodes.node('a').members.known();
        nodes.launch('x', ...first, {
          breakStorage: (storage) => Object.assign(storage.incarnations, { mark: hang }),
        });
        await nodes.pass(1000);
        expect(nodes.node('a').members.known().members).toEqual(members);
        for (const { incarnations } of nodes.storages.values())
          expect(incarnations.known('x')).toBeUndefined();
      });
    },
  );
});

/** Starts x, and checks that it shares its counter with a. */
async function expectToEnter(nodes: AddressedNodes, options: Options): Promise<void> {
  nodes.launch('x', ...options);
  const total = (await nodes.write('x')) ?? expect.unreachable();
  expect(await nodes.write('a')).toBe(total + 1);
  expect(await nodes.write('x')).toBe(total + 2);
}

function startFounders(way: Way): FirstStart['prepare'] {
  return (nodes) => {
    for (const id of ['a', 'b']) nodes.launch(id, way, all);
  };
}

function found(nodes: AddressedNodes): Promise<void> {
  return nodes.found(['a', 'b']);
}

function foundAndAdd(joinNeedsAdd: boolean): FirstStart['prepare'] {
  return async (nodes) => {
    await nodes.found(['a', 'b'], { joinNeedsAdd });
    await nodes.ended(nodes.node('a').members.add('x', addressOf('x')));
  };
}

async function foundTwoClusters(nodes: AddressedNodes): Promise<void> {
  await found(nodes);
  await nodes.found(['other']);
}
