/**
 * Clients of an explored single-decree Paxos cluster. Each client writes its own value with a `put`, waits for the
 * response, and then sends a `get`. The responses must be linearizable for a register.
 */

/** State of one client. */
export interface SynodClient {
  readonly phase: 'putting' | 'getting' | 'done';
  /** For each other client: the number of its operations that had completed when this client's get began. */
  readonly before: readonly number[];
  /** Result of the get: the client whose value it returned. */
  readonly got: number | undefined;
}

/** State of all clients. */
export type SynodClients = readonly SynodClient[];

/** Returns the initial state, in which all puts are in flight. */
export function newClients(count: number): SynodClients {
  return Array.from({ length: count }, () => ({ phase: 'putting', before: [], got: undefined }));
}

/** Returns the number of completed operations of a client. */
function ended({ phase }: SynodClient): number {
  return ['putting', 'getting', 'done'].indexOf(phase);
}

/** Completes the put of a client and starts its get. Returns `undefined` for a duplicate response. */
export function putAnswered(clients: SynodClients, index: number): SynodClients | undefined {
  if (clients[index]?.phase !== 'putting') return undefined;
  const before = clients.map((client, other) => (other === index ? 0 : ended(client)));
  return clients.map((client, other) =>
    other === index ? { phase: 'getting', before, got: undefined } : client,
  );
}

/** Completes the get of a client. */
export function getAnswered(clients: SynodClients, index: number, value: number): SynodClients | undefined {
  const asking = clients[index];
  if (asking?.phase !== 'getting') return undefined;
  return clients.map((client, other) =>
    other === index ? { ...asking, phase: 'done', got: value } : client,
  );
}

/** Whether the history is linearizable. A put without a response may or may not have taken effect. */
export function isLinearizable(clients: SynodClients): boolean {
  const explained = (done: readonly number[], value: number | undefined): boolean => {
    if (clients.every((client, index) => (done[index] ?? 0) >= ended(client))) return true;
    return clients.some((client, index) => {
      const at = done[index] ?? 0;
      if (at > ended(client) || at > 1) return false;
      const next = done.map((count, other) => (other === index ? count + 1 : count));
      if (at === 0) return explained(next, index);
      if (client.before.some((count, other) => (done[other] ?? 0) < count)) return false;
      return (client.got === undefined || client.got === value) && explained(next, value);
    });
  };
  return explained(
    clients.map(() => 0),
    undefined,
  );
}
