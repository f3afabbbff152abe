/** State that each client has once, and that is created when it is first needed. */
import type { Connection } from './connection.js';

/** Returns a function that returns the state of a connection. It calls `create` once for each connection. */
export function perConnection<State extends object>(
  create: (connection: Connection) => State,
): (connection: Connection) => State {
  const states = new WeakMap<Connection, State>();
  return (connection) => {
    const state = states.get(connection) ?? create(connection);
    states.set(connection, state);
    return state;
  };
}
