/** `synod fault`: injects and heals faults, for experiments. */

import { InvalidArgumentError } from '@synod/core';
import { Argument, type Command } from 'commander';
import { faultTypes, parseFault } from '../api/fault-kinds.js';
import type { RestClient } from '../api/rest-client.js';
import type { ActiveFault } from '../api/rest-documents.js';
import { addEndpointFlags, type EndpointFlags, requestOnce, withClient } from './endpoint.js';
import { printLine } from './terminal.js';

const examples = `
Example:
  $ synod fault kill n1              end the process with SIGKILL
  $ synod fault restart n1           start it again
  $ synod fault pause n1             stop the process with SIGSTOP
  $ synod fault partition n1 n2      separate these nodes from all others
  $ synod fault cut n1 n2            cut one link
  $ synod fault cut-one-way n1 n2    lose what n1 sends to n2
  $ synod fault delay n1 n2 200      add 200 ms in each direction
  $ synod fault loss n1 n2 30        lose 30 % of the packets
  $ synod fault slow-disk n1 300     add 300 ms to each sync
  $ synod fault full-disk n1         fail writes with ENOSPC
  $ synod fault clock n1 -60000      set the wall clock back by 60000 ms
  $ synod fault slow-worker w1 1000  add 1000 ms to each request of a worker of the demo
  $ synod fault drop-results 20      lose 20 % of the UDP packets of the demo's workers
  $ synod fault corrupt-results 20   flip a bit in 20 % of them
  $ synod fault list                 show the faults and their ids
  $ synod fault heal pause-n1        end one fault; without an id, all`;

/** Adds the command. */
export function addFaultCommand(program: Command): void {
  addEndpointFlags(
    program
      .command('fault')
      .description('inject or heal a fault in a cluster that was started with --allow-faults')
      .addArgument(
        new Argument('<action>', 'what to do').choices(['kill', 'restart', ...faultTypes, 'list', 'heal']),
      )
      .argument('[arguments...]', 'ids of nodes, then the amount if the fault has one'),
  )
    .addHelpText('after', examples)
    .action(fault);
}

async function fault(action: string, args: readonly string[], flags: EndpointFlags): Promise<void> {
  if (action === 'kill' || action === 'restart') {
    const [node] = args;
    if (node === undefined || args.length > 1)
      throw new InvalidArgumentError(`${action} needs the id of one node`);
    const target = `/v1/faults/${encodeURIComponent(node)}/${action}`;
    await requestOnce<{ node: string }>(flags, 'POST', target, 'node');
    printLine(action === 'kill' ? `killed ${node}` : `restarted ${node}`);
    return;
  }
  const active = await withClient(flags, (client) => request(client, action, args));
  for (const { id, description } of active) printLine(`${id}: ${description}`);
  if (active.length === 0) printLine('no faults');
}

async function request(
  client: RestClient,
  action: string,
  args: readonly string[],
): Promise<readonly ActiveFault[]> {
  const send = async (method: string, path = '', body?: object) =>
    (await client.request<{ faults: ActiveFault[] }>(method, `/v1/faults${path}`, 'faults', body)).document
      .faults;
  if (action === 'list') return await send('GET');
  if (action === 'heal') {
    if (args.length > 1)
      throw new InvalidArgumentError('heal needs the id of one fault, or none to heal all');
    return await send('DELETE', args.map((id) => `/${encodeURIComponent(id)}`).join());
  }
  const amount = Number(args.at(-1));
  const fields = Number.isNaN(amount) ? { nodes: args } : { nodes: args.slice(0, -1), amount };
  return await send('POST', '', parseFault({ type: action, ...fields }));
}
