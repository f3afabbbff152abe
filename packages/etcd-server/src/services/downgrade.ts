/**
 * etcd's downgrade procedure. Synod's data formats do not depend on the etcd version that it reports, so a downgrade
 * only lowers the cluster version that clients see. A member considers the downgrade complete once its own
 * `reportedVersion` setting is the target version.
 */
import type { Call, Wire } from '@synod/etcd-client/internal/wire';
import { rootOnly } from '../auth/access-control.js';
import { etcdError } from '../errors.js';
import { encodeControl } from '../kv/index.js';
import type { Backend } from './backend.js';

/** Name of the metadata that holds the target version. */
const targetName = 'downgrade';
// Indexed by the numeric values of etcd's enum.
const actions = ['validate', 'enable', 'cancel'] as const;

/** Returns the version of the cluster, such as `3.6.0`. */
export function clusterVersionOf(backend: Backend): string {
  return downgradeTargetOf(backend) ?? backend.settings.reportedVersion.replace(/\d+$/, '0');
}

/** Returns the target version while a downgrade is in progress. */
export function downgradeTargetOf({ machine, settings }: Backend): string | undefined {
  const target = machine.metadata.get(targetName);
  return target === previousMinor(settings.reportedVersion) ? target : undefined;
}

/** Validates, starts or cancels a downgrade. */
export async function downgrade(
  backend: Backend,
  request: Wire<'DowngradeRequest'>,
  call: Call,
): Promise<Wire<'DowngradeResponse'>> {
  const action = actions[request.action];
  if (action === undefined) throw etcdError('unknownMethod');
  await backend.beforeRead(call, rootOnly);
  const version = clusterVersionOf(backend);
  const create = () => {
    const isRunning = downgradeTargetOf(backend) !== undefined;
    if (action === 'cancel') {
      if (!isRunning) throw etcdError('noInflightDowngrade');
      return encodeControl({ type: 'setMetadata', entries: [[targetName, undefined]] });
    }
    const [, minor] = /^(\d+\.\d+)(\.\d+)?$/.exec(request.version) ?? [];
    if (minor === undefined) throw etcdError('wrongDowngradeVersionFormat');
    if (`${minor}.0` !== previousMinor(backend.settings.reportedVersion))
      throw etcdError('invalidDowngradeTarget');
    if (isRunning) throw etcdError('downgradeInProcess');
    return encodeControl({ type: 'setMetadata', entries: [[targetName, `${minor}.0`]] });
  };
  if (action === 'validate') create();
  else await backend.write(call, rootOnly, create, 'frees');
  return { header: backend.header(), version: version.replace(/\.0$/, '') };
}

function previousMinor(version: string): string {
  return `3.${Number(version.split('.')[1]) - 1}.0`;
}
