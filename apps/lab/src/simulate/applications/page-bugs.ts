/**
 * Bugs that are planted into the commands of pages, to check that the rules of `page-tasks.ts` find them. They follow
 * the premises of "Commands of a page take effect at most once" in `docs/contributing/why-synod-is-safe.md`.
 */
import type * as synod from 'synod';
import type * as web from 'synod/internal';
import { bugsIn, type PlantedBug } from '../bugs/planted-bug.js';

const options = { product: 'machine' } as const;
const inMachine = bugsIn<typeof synod>('synod', 'index.ts', (changed) => ({ synod: changed }), options);
const inWeb = bugsIn<typeof web>('synod', 'internal.ts', (changed) => ({ web: changed }), options);
const sessions = 'synod/machine/client-sessions.ts';
const queue = 'synod/web/command-queue.ts';
const service = 'synod/web/command-service.ts';

export const pageBugs: readonly PlantedBug[] = [
  // Premise 1.
  inMachine('repetition-runs-again', "runs a page's command again instead of returning its outcome", {
    file: sessions,
    from: 'if (number === last.number)',
    to: 'if (false)',
  }),
  inMachine('refusal-not-stored', 'lets a late attempt succeed after the page was told of a refusal', {
    file: sessions,
    from: 'return this.#store(data, stamp, execute());',
    to: "const outcome = execute(); return 'code' in outcome ? outcome : this.#store(data, stamp, outcome);",
  }),
  inMachine('late-attempt-runs', 'runs a late attempt after a later command of its page', {
    file: sessions,
    from: 'if (number < last.number) return superseded;',
    to: '',
  }),
  // Premise 2.
  inMachine('deleted-session-returns', 'takes the command of an unknown session for its first', {
    file: sessions,
    from: 'if (last === undefined || last.user !== user)',
    to: 'if (last === undefined) return this.#store(data, stamp, execute()); if (last.user !== user)',
  }),
  inMachine('session-serves-anyone', "runs a command in another user's session", {
    file: sessions,
    from: ' || last.user !== user',
    to: '',
  }),
  // Premise 3.
  inWeb('commands-in-parallel', 'sends a command before the previous one is answered', {
    file: queue,
    from: 'this.#turns.run(() => this.#repeat(call), call.signal)',
    to: 'this.#repeat(call)',
  }),
  inWeb('attempt-renumbered', 'gives each attempt a new number', {
    file: queue,
    from: 'session: this.#session, number,',
    to: 'session: this.#session, number: ++this.#lastNumber,',
  }),
  // Premise 4.
  inWeb('unknown-command-moved', 'repeats in a new session a command that may have run', {
    file: queue,
    from: "if (call.effect === 'unknown') return answer;",
    to: '',
  }),
  inWeb('live-session-left', 'opens a new session after a call that got no answer', {
    file: queue,
    from: '      release();',
    to: '      release(); if (call.signal.aborted) this.#session = undefined;',
  }),
  // Premise 5.
  inWeb('last-attempt-decides', "reports the effect of a call's last attempt as that of all", {
    file: queue,
    from: "if (!isSynodError(error) || error.effect !== 'none') call.effect = 'unknown';",
    to: 'call.effect = error.effect;',
  }),
  inWeb('unanswered-call-refused', 'tells a page that nothing has changed although its node does not know', {
    file: service,
    from: "throw effect === 'none' ?",
    to: 'throw true ?',
  }),
  // Premise 6.
  inWeb('page-follows-login', 'goes on after a reconnection as another user', {
    file: 'synod/web/client-state.ts',
    from: 'if (user !== this.#user)',
    to: 'if (false)',
  }),
];
