import type { Command } from 'commander';
import { parseHostPort, parseNodeAddresses } from '../addresses.js';
import { addSettingFlags, clientPortFlags, readGatewaySecurity } from '../config/shared-flags.js';
import { startGateway } from '../gateway/gateway.js';
import { parseStrategy, strategyNames } from '../gateway/node-balancer.js';
import { readClientSecurity, type SecurityFlags } from '../security/security-options.js';
import { shutdownRequested } from './shutdown-signal.js';
import { printLine, printNotices } from './terminal.js';

interface GatewayFlags extends SecurityFlags {
  readonly nodes: string;
  readonly listen: string;
  readonly strategy: string;
}

/** Adds the command. */
export function addGatewayCommand(program: Command): void {
  const command = program
    .command('gateway')
    .description('run a gateway for running nodes')
    .requiredOption('--nodes <list>', 'client addresses of the nodes, as n1=http://HOST:PORT,n2=…')
    .option('--listen <host:port>', 'address to listen on for clients', '127.0.0.1:8700')
    .option('--strategy <name>', `load balancing strategy for reads: ${strategyNames()}`, 'adaptive')
    .option('--cacert <file>', 'certificate authorities of the nodes, in PEM, for https:// addresses');
  addSettingFlags(command, clientPortFlags)
    .addHelpText(
      'after',
      `
Example:
  $ synod gateway --nodes n1=http://10.0.0.1:8701,n2=http://10.0.0.2:8701,n3=http://10.0.0.3:8701 \\
      --listen 0.0.0.0:8700 --token-file tokens`,
    )
    .action(runGateway);
}

async function runGateway(flags: GatewayFlags): Promise<void> {
  const requested = shutdownRequested();
  const listen = parseHostPort(flags.listen, '--listen');
  const gateway = await startGateway({
    nodes: parseNodeAddresses(flags.nodes, '--nodes', 'http', 'https'),
    ...listen,
    listenOption: '--listen',
    strategy: parseStrategy(flags.strategy),
    security: await readGatewaySecurity(flags, listen.host),
    nodeSecurity: readClientSecurity(flags),
  });
  printLine(`gateway at ${gateway.url}`);
  printNotices(gateway.events, 'gateway');
  await requested;
  await gateway.drain();
  await gateway.close();
}
