/** `synod resync`: replaces the state of a diverged node with a snapshot from the leader. */
import type { Command } from 'commander';
import { addEndpointFlags, type EndpointFlags, withClient } from './keys.js';
import { printLine } from './terminal.js';

/** Adds the command. */
export function addResyncCommand(program: Command): void {
  addEndpointFlags(
    program.command('resync').description('replace the state of one node with a snapshot from the leader'),
  )
    .addHelpText(
      'after',
      `
Use this for a node whose status says that its state differs from the others. --endpoint is the address of that node, not of
the gateway. The node continues to vote meanwhile. Raft only: with
Multi-Paxos, restart the node instead, or replace it.

Example:
  $ synod resync --endpoint http://127.0.0.1:8703`,
    )
    .action(resync);
}

async function resync(flags: EndpointFlags): Promise<void> {
  const node = await withClient(flags, (client) => client.resync());
  printLine(
    `${node} has requested a snapshot from the leader; synod status shows when it is available again`,
  );
}
