/** The service `Cluster`: authorizes changes of members and passes them to `ClusterMembers`. */

import type { Call, EtcdServices } from '@synod/etcd-client/internal/wire';
import { anyUser, rootOnly } from '../auth/access-control.js';
import type { Backend } from './backend.js';

/** Creates the handlers. */
export function clusterService(backend: Backend): EtcdServices['Cluster'] {
  const { members } = backend;
  const list = () => ({ header: backend.header(0), members: members.list() });
  const change = async (call: Call, execute: () => Promise<void>) => {
    await backend.beforeRead(call, rootOnly);
    await execute();
    return list();
  };
  return {
    async MemberList({ linearizable }, call) {
      if (linearizable) await backend.kv.barrier(call.timeoutMs);
      await backend.access.authorize(call, anyUser);
      return list();
    },
    async MemberAdd({ peerURLs, isLearner }, call) {
      await backend.beforeRead(call, rootOnly);
      const ID = await members.add(peerURLs, isLearner);
      return { ...list(), member: { ID, peerURLs, isLearner } };
    },
    MemberRemove: ({ ID }, call) => change(call, () => members.remove(ID)),
    MemberUpdate: ({ ID, peerURLs }, call) => change(call, () => members.update(ID, peerURLs)),
    MemberPromote: ({ ID }, call) => change(call, () => members.promote(ID)),
  };
}
