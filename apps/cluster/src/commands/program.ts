/** The command line of the program `synod`. */
import { Command, CommanderError } from 'commander';
import { helpText } from '../config/flag-table.js';
import { exitOk, exitUsage } from '../exit-codes.js';
import { version } from '../version.js';
import { addBackupCommands } from './backup.js';
import { addCertificatesCommand } from './certificates.js';
import { addDemoCommand } from './demo.js';
import { addExplainCommand } from './explain.js';
import { addFaultCommand } from './fault.js';
import { addGatewayCommand } from './gateway.js';
import { addKeyCommands } from './keys.js';
import { addLogLevelCommand, addResyncCommand } from './maintenance.js';
import { addMemberCommands } from './member.js';
import { addMigrationCommands } from './migration.js';
import { addNodeCommand } from './node.js';
import { addRecoverQuorumCommand } from './recover-quorum.js';
import { addReplayCommands } from './replay.js';
import { addStatusCommand } from './status.js';
import { addTopCommand } from './top.js';
import { addUpCommand } from './up.js';
import { addWalCommand } from './wal.js';

const program = new Command('synod')
  .description('A replicated key-value cluster: nodes, gateway, REST interface and dashboard.')
  .version(version)
  .showHelpAfterError('(synod --help lists the commands, synod COMMAND --help its options)')
  .exitOverride();
program.commandsGroup('Run a cluster:');
addUpCommand(program);
addDemoCommand(program);
addNodeCommand(program);
// Listed only for the help: main.ts runs this command.
program
  .command('etcd')
  .description("run one node with etcd's flags")
  .configureHelp({ formatHelp: () => `${helpText()}\n` });
addGatewayCommand(program);
addCertificatesCommand(program);
program.commandsGroup('Read and write keys:');
addKeyCommands(program);
program.commandsGroup('Monitor a cluster:');
addStatusCommand(program);
addExplainCommand(program);
addTopCommand(program);
addLogLevelCommand(program);
program.commandsGroup('Change members and leaders:');
addMemberCommands(program);
program.commandsGroup('Back up and migrate:');
addBackupCommands(program);
addMigrationCommands(program);
program.commandsGroup('Repair:');
addResyncCommand(program);
addWalCommand(program);
addRecoverQuorumCommand(program);
program.commandsGroup('Test and debug:');
addFaultCommand(program);
addReplayCommands(program);
program.commandsGroup('Help:').helpCommand(true);
program.addHelpText(
  'after',
  '\nExample:\n  $ synod up\n  $ synod put color green        (in another terminal)\n  $ synod get color',
);

/** Parses the command line, runs one command, and returns the exit code. */
export async function runProgram(): Promise<number> {
  try {
    await program.parseAsync();
    return exitOk;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    // Commander has already printed the error, the help or the version.
    return error.exitCode === 0 ? exitOk : exitUsage;
  }
}
