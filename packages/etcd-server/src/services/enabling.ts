/**
 * Enables authentication on all members. A majority is not enough, because a member that misses the change would go on
 * serving its copy of the keys to everyone.
 */
import type { NodeId } from '@synod/core';
import { RpcError, status } from '@synod/etcd-client/internal/wire';
import type { Backend } from './backend.js';

const method = 'etcd.confirmAccounts';
/** Time limit of one round of confirmations, in milliseconds. It is below the five seconds that `etcdctl` waits. */
const timeoutMs = 3000;
const nothing = new Uint8Array();
/** Removing a member is not enough, because one that is stopped or cut off does not learn of its removal. */
const remedy = 'start or upgrade such members, or stop them for good and remove them';

/** Answers the requests of {@link enableEverywhere}. Returns a function that unregisters the handler. */
export function answerConfirmations({ kv: { node }, access }: Backend): () => void {
  return node.peers.handleOwn(method, async () => {
    await node.barrier({ timeoutMs });
    await access.freshness.record();
    return nothing;
  });
}

/**
 * Calls `enable` if all members can catch up, and resolves when each of them has recorded the change durably.
 *
 * @throws RpcError that names the members that did not answer, and says whether authentication is enabled.
 */
export async function enableEverywhere<Result>(
  backend: Backend,
  enable: () => Promise<Result>,
): Promise<Result> {
  if (!backend.access.accounts.isEnabled)
    await confirmEverywhere(
      backend,
      (names) =>
        `authentication was not enabled, because ${names} did not answer, and would serve data without a login: ${remedy}, and try again`,
    );
  const result = await enable();
  await confirmEverywhere(
    backend,
    (names) =>
      `authentication is enabled, but ${names} did not confirm that, and may serve data without a login: ${remedy}, and repeat this command as root`,
  );
  return result;
}

async function confirmEverywhere({ kv, members }: Backend, describe: (names: string) => string) {
  const { node } = kv;
  const ask = (id: NodeId) =>
    node
      .repeat((leftMs) => node.peers.call(id, method, nothing, leftMs), { timeoutMs })
      .then(
        () => [],
        () => [members.describe(id).name || id],
      );
  const missing = (await Promise.all(startedMembers(node).map(ask))).flat();
  if (missing.length > 0) throw new RpcError(status.failedPrecondition, describe(missing.join(', ')));
}

/** Returns the members that can hold data. An added member gets none before the log has assigned its id to a disk. */
function startedMembers(node: Backend['kv']['node']): readonly NodeId[] {
  const { members, assignments = [] } = node.status().engine.membership;
  const started = [...node.members.known().founders, ...assignments.map(({ id }) => id)];
  return members.map(({ id }) => id).filter((id) => started.includes(id));
}
