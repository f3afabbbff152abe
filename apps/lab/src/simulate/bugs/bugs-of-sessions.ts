/** Planted bugs in client sessions, which ensure that a repeated command is applied only once. */
import { type RegisterAnswer, RegisterMachine } from '@synod/simulator';
import type { PlantedRaftBug } from './planted-bug.js';
import { inMachine, inSessions } from './raft-bug.js';

/** Ends all sessions after every 16th index, including those of active clients. */
class ExpiringMachine extends RegisterMachine {
  override apply(index: number, command: Uint8Array): RegisterAnswer {
    if (index % 16 === 0) this.forgetSessions();
    return super.apply(index, command);
  }
}

/** All planted bugs in sessions. */
export const sessionBugs: readonly PlantedRaftBug[] = [
  inSessions(
    'session-of-another',
    'detects duplicate commands by sequence number alone, ignoring the client id',
    {
      from: 'const session = this.#sessions.get(client);',
      to: 'const session = [...this.#sessions.values()].find((other) => other.sequence === sequence) ?? this.#sessions.get(client);',
    },
  ),
  inSessions('retry-evaluated-again', 'evaluates a repeated compare-and-set again', {
    from: 'if (session?.sequence === sequence) return session.answer;',
    to: "if (session?.sequence === sequence) return request.type === 'compareAndSet' ? this.get(request.key) === request.expected : session.answer;",
  }),
  inMachine(
    'sessions-expire-early',
    'expires sessions of clients that are still retrying their commands (dissertation §6.3)',
    () => new ExpiringMachine(),
  ),
];
