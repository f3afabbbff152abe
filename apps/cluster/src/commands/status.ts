/** `synod status`: prints the state of all nodes, or of one, as a table. */

import { RestError } from '@synod/etcd-server/internal/http';
import type { NodeStatusDocument } from '@synod/telemetry';
import type { Command } from 'commander';
import type { RestClient } from '../api/rest-client.js';
import type { ClusterDocument, NodeViewDocument } from '../api/rest-documents.js';
import { addEndpointFlags, type EndpointFlags, withClient } from './endpoint.js';
import { formatTerm } from './format-term.js';
import { paint, printJson, printLine, printTable } from './terminal.js';

/** Adds the command. */
export function addStatusCommand(program: Command): void {
  addEndpointFlags(
    program.command('status').description('show the state of all nodes (from a gateway) or of one node'),
  )
    .option('--json', 'print the whole response as JSON')
    .addHelpText('after', '\nExample:\n  $ synod status --endpoint http://127.0.0.1:8700')
    .action(status);
}

async function status(flags: EndpointFlags): Promise<void> {
  await withClient(flags, async (client) => {
    const response = await readStatus(client);
    if (flags.json === true) printJson(response);
    else if ('nodes' in response) print(response, response.nodes);
    else {
      const { id, cluster, engine } = response;
      print({ cluster, term: 0, ...engine }, [{ id, url: client.url, reachable: true, status: response }]);
    }
  });
}

/** Returns the state of all nodes if the endpoint is a gateway, or its own state if it is a node. */
async function readStatus(client: RestClient): Promise<ClusterDocument | NodeStatusDocument> {
  try {
    return (await client.request<ClusterDocument>('GET', '/v1/cluster', 'gateway')).document;
  } catch (error) {
    if (!(error instanceof RestError) || error.code === 'NODE_UNREACHABLE') throw error;
    return (await client.request<NodeStatusDocument>('GET', '/v1/status', 'state')).document;
  }
}

type NodeRow = Pick<NodeViewDocument, 'id' | 'url' | 'reachable' | 'reason' | 'status' | 'process'>;
type Summary = Pick<ClusterDocument, 'cluster' | 'leader' | 'term'>;

function print({ cluster, leader, term }: Summary, nodes: readonly NodeRow[]): void {
  printLine(
    `${paint.bold(cluster ?? 'cluster')}: ${leader === undefined ? paint.red('no leader') : `leader ${leader}`}, ${formatTerm(nodes.map(({ status }) => status?.engine?.kind).find(Boolean), term)}`,
  );
  const heading = ['node', 'role', 'term', 'commit', 'applied', 'last', 'address', ''];
  printTable([heading, ...nodes.map(row)], '  ');
  for (const { id, reachable, status } of nodes) {
    for (const { message } of (reachable ? status?.problems : undefined) ?? [])
      printLine(`  ${paint.red(id)}: ${message}`);
  }
}

function row({ id, url, reachable, reason, status, process }: NodeRow): string[] {
  const engine = reachable ? status?.engine : undefined;
  const figures = [engine?.term, engine?.commitIndex, engine?.appliedIndex, engine?.lastIndex].map((figure) =>
    String(figure ?? '-'),
  );
  // The exit message of a process is more useful than the fact that it does not respond.
  const why = process?.exit?.message ?? reason ?? status?.reason ?? '';
  return [id, engine?.role ?? (reachable ? (status?.state ?? '-') : 'down'), ...figures, url, why];
}
