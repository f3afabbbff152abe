/** `synod log-level`: shows or changes the log level of a running node. */
import { Argument, type Command } from 'commander';
import { logLevels } from '../log/log-level.js';
import { addEndpointFlags, type EndpointFlags, withClient } from './keys.js';
import { printLine } from './terminal.js';

/** Adds the command to a program. */
export function addLogLevelCommand(program: Command): void {
  addEndpointFlags(program.command('log-level').description('show or change the log level of a running node'))
    .addArgument(new Argument('[level]', 'the level until the node is restarted').choices(logLevels))
    .addHelpText('after', '\nExample:\n  $ synod log-level debug --endpoint http://127.0.0.1:8701')
    .action(async (level: string | undefined, flags: EndpointFlags) =>
      printLine(await withClient(flags, (client) => client.logLevel(level))),
    );
}
