/**
 * Bugs that are planted into views, to check that the rules of `view-tasks.ts` find them. They follow the premises of
 * "Views show only allowed states, in order" in `docs/contributing/why-synod-is-safe.md`.
 */
import type * as synod from 'synod';
import type * as web from 'synod/internal';
import { bugsIn, type PlantedBug } from '../bugs/planted-bug.js';

const options = { product: 'machine' } as const;
const inNode = bugsIn<typeof synod>('synod', 'index.ts', (changed) => ({ synod: changed }), options);
const inClient = bugsIn<typeof web>('synod', 'internal.ts', (changed) => ({ web: changed }), options);
const views = 'synod/web/views.ts';

export const viewBugs: readonly PlantedBug[] = [
  // Premise 1.
  inNode('view-without-barrier', 'gives a new viewer the state of a node that lags', {
    file: views,
    from: '.runWhenFresh(0,',
    to: '.runWhenFresh(Number.POSITIVE_INFINITY,',
  }),
  // Premise 2.
  inNode('view-misses-change', 'keeps the result of allow when a list that it has read grows', {
    file: 'synod/web/view-queries.ts',
    from: 'for (const query of this.#index.takeReadersOf(container, key))',
    to: 'if (key !== undefined) for (const query of this.#index.takeReadersOf(container, key))',
  }),
  // Premise 3.
  inNode('allow-checked-once', 'lets a viewer who was admitted once see all later values', {
    file: views,
    from: 'const verdict = this.#queries.run(gate);',
    to: "const verdict = viewer.last?.isValue ? 'allowed' : this.#queries.run(gate);",
  }),
  // Premise 4.
  inNode('arguments-confused', 'shares a result among arguments of equal length', {
    file: 'synod/web/viewer.ts',
    from: "hash('sha256', args, 'base64')",
    to: 'String(args.length)',
  }),
  // Premise 5.
  inNode('previous-of-any-version', 'runs a function of previous on the state of another version', {
    file: 'synod/machine/machine-state.ts',
    from: 'previous?.get(root.version)',
    to: 'previous?.values().next().value',
  }),
  // Premise 6.
  inClient('view-outlives-user', "shows what arrives after a client's user has changed", {
    file: 'synod/web/view-stores.ts',
    from: 'if (!ended.aborted) show(snapshot);',
    to: 'show(snapshot);',
  }),
  // Premise 7.
  inNode('views-without-turns', "runs all of one user's views before that of the next user", {
    file: 'synod/web/turns.ts',
    from: 'else this.#users.elements.add(user);',
    to: 'else { const others = [...this.#users.elements]; this.#users.elements.clear(); for (const each of [user, ...others]) this.#users.elements.add(each); }',
  }),
  // Premise 8.
  inNode('view-memory-unlimited', 'keeps all results, however much memory they take', {
    file: views,
    from: 'if (this.heldBytes <= this.bytesMax) return;',
    to: 'return;',
  }),
  inNode('smallest-view-ended', 'ends the views of the user who holds the least', {
    file: 'synod/web/view-memory.ts',
    from: 'other.userBytes - one.userBytes',
    to: 'one.userBytes - other.userBytes',
  }),
];
