/** Incidents of production clusters. Each is caused from outside: no node is told what has happened. */
import * as fs from 'node:fs/promises';
import * as http from 'node:http';
import { runCommand, waitFor } from '@synod/testing/internal/processes';
import { type IncidentCluster, isIsolated } from './incident-cluster.js';

/** A fault and its remedy. */
export interface Incident {
  readonly name: string;
  /** Code of the finding that names its cause. */
  readonly code: string;
  /** What the sentence about the cause must contain. */
  readonly cause: RegExp;
  /** What this environment lacks to cause it, if anything. */
  readonly needs?: string | undefined;
  /** Causes the fault, and returns the nodes that have it. */
  inject(cluster: IncidentCluster): Promise<readonly string[]>;
  mend(cluster: IncidentCluster, nodes: readonly string[]): Promise<unknown>;
}

/** The open requests of the overloading client. */
const uploads = new Set<http.ClientRequest>();
const megabyte = Buffer.alloc(1_000_000);
const namespaces = isIsolated ? undefined : 'root (SYNOD_ISOLATED=1 unshare --net --mount COMMAND)';

/** The incidents. */
export const incidents: readonly Incident[] = [
  {
    name: 'full disk',
    code: 'DISK_FULL',
    cause: /is full/,
    needs: namespaces,
    inject: on('leader', async (cluster, id) => {
      await fs.writeFile(cluster.file(`${id}/filler`), Buffer.alloc(2 ** 26)).catch(() => {});
      // Uses up the space that the log has allocated in advance.
      for (let count = 0; count < 2; count++)
        await fetch(`${cluster.gatewayUrl}/v1/kv/large`, { method: 'PUT', body: megabyte });
    }),
    mend: (cluster, [id]) => fs.rm(cluster.file(`${id}/filler`)),
  },
  {
    name: 'slow disk',
    code: 'DISK_SLOW',
    cause: /disk: typically \d{3} ms/,
    inject: on('leader', (cluster, id) => fs.writeFile(cluster.file(`${id}.slow`), '')),
    mend: (cluster, [id]) => fs.rm(cluster.file(`${id}.slow`)),
  },
  {
    name: 'failing disk',
    code: 'NODE_DOWN',
    cause: /Its last report: it failed.*EIO/,
    inject: on('follower', (cluster, id) => fs.writeFile(cluster.file(`${id}.broken`), '')),
    async mend(cluster, [id = '']) {
      await fs.rm(cluster.file(`${id}.broken`));
      await cluster.restart(id);
    },
  },
  {
    name: 'one-way partition',
    code: 'LINK_BROKEN',
    cause: /The nodes are running/,
    needs: namespaces,
    async inject(cluster) {
      const from = await cluster.nodeWith('leader');
      const to = await cluster.nodeWith('follower');
      // The kernel drops the packets: they go to a queue without room.
      await tc('qdisc add dev lo root handle 1: htb');
      await tc('class add dev lo parent 1: classid 1:1 htb rate 1mbit');
      await tc('qdisc add dev lo parent 1:1 pfifo limit 0');
      await tc(
        `filter add dev lo parent 1: protocol ip u32 match ip src ${cluster.hostOf(from)} match ip dst ${cluster.hostOf(to)} flowid 1:1`,
      );
      return [from, to].sort();
    },
    mend: () => tc('qdisc del dev lo root'),
  },
  {
    name: 'wrong flags',
    code: 'PEER_REFUSED',
    cause: /has a cluster token and n\d has none/,
    inject: on('follower', async (cluster, id) => {
      await fs.writeFile(cluster.file('token'), 'the-token-of-another-environment', { mode: 0o600 });
      await cluster.restart(id, '--peer-token-file', cluster.file('token'));
    }),
    mend: (cluster, [id = '']) => cluster.restart(id),
  },
  {
    name: 'expired certificate',
    code: 'CERTIFICATE_EXPIRED',
    cause: /expired at/,
    inject: on('follower', async (cluster, id) => {
      await cluster.issue(id, 0);
      await cluster.restart(id);
    }),
    mend: (cluster, [id = '']) => cluster.issue(id, 90),
  },
  {
    name: 'clock step',
    code: 'NODES_DIFFER',
    cause: /1 h ahead/,
    inject: on('leader', (cluster, id) => fs.writeFile(cluster.file(`${id}.clock`), '3600000')),
    mend: (cluster, [id]) => fs.rm(cluster.file(`${id}.clock`)),
  },
  {
    name: 'wiped node',
    code: 'DATA_LOST',
    cause: /empty or different data directory/,
    inject: on('follower', async (cluster, id) => {
      await cluster.kill(id);
      await fs.rename(cluster.file(`${id}/data`), cluster.file(`${id}/original`));
      await cluster.restart(id);
    }),
    async mend(cluster, [id = '']) {
      await cluster.kill(id);
      await fs.rm(cluster.file(`${id}/data`), { recursive: true });
      await fs.rename(cluster.file(`${id}/original`), cluster.file(`${id}/data`));
      await cluster.restart(id);
    },
  },
  {
    name: 'overloaded client',
    code: 'CLIENTS_REFUSED',
    cause: /the client 127\.0\.0\.77 sends/,
    needs: process.platform === 'linux' ? undefined : 'Linux',
    inject: on('leader', (cluster, id) => {
      for (let count = 0; count < 100; count++) upload(`${cluster.urlOf(id)}/v1/kv/large`);
    }),
    async mend() {
      for (const request of uploads) request.destroy();
      uploads.clear();
    },
  },
  {
    name: 'paused leader',
    code: 'PROCESS_PAUSED',
    cause: /is paused/,
    inject: on('leader', (cluster, id) => cluster.programs.get(id)?.signal('SIGSTOP')),
    mend: async (cluster, [id = '']) => cluster.programs.get(id)?.signal('SIGCONT'),
  },
  {
    name: 'diverged replica',
    code: 'STATE_DIVERGED',
    cause: /differs/,
    inject: on('follower', async (cluster, id) => {
      await fs.writeFile(cluster.file(`${id}.patched`), '');
      await cluster.kill(id, 'SIGTERM');
      await cluster.restart(id);
      await waitFor(`a read on ${id}`, async () => (await fetch(`${cluster.urlOf(id)}/v1/kv/steady`)).ok);
      await fs.writeFile(cluster.file(`${id}.diverge`), '');
    }),
    async mend(cluster, [id = '']) {
      await fs.rm(cluster.file(`${id}.diverge`));
      // No snapshot contains the wrong state, so a restart computes the right one from the log.
      await cluster.restart(id);
    },
  },
];

function on(
  role: 'leader' | 'follower',
  fault: (cluster: IncidentCluster, id: string) => unknown,
): Incident['inject'] {
  return async (cluster) => {
    const id = await cluster.nodeWith(role);
    await fault(cluster, id);
    return [id];
  };
}

function tc(command: string): Promise<string> {
  return runCommand('tc', ...command.split(' '));
}

/** Sends a large value without completing it, as over a slow link, and starts again a second after a refusal. */
function upload(url: string): void {
  const request = http.request(url, { method: 'PUT', localAddress: '127.0.0.77', agent: false });
  uploads.add(request);
  request.on('error', () => {}).on('response', () => request.destroy());
  request.on('close', () => setTimeout(() => uploads.delete(request) && upload(url), 1_000));
  request.write(megabyte);
}
