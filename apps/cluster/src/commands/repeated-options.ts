/** Refuses an option that is given twice with different values, of which Commander would keep only the last. */
import type { Command } from 'commander';
import { describeRepetition } from '../config/flag-values.js';

/** Applies to a command and all its subcommands. An option with a parser of its own collects its values instead. */
export function refuseRepeatedOptions(command: Command): void {
  for (const option of command.options.filter((each) => !each.isBoolean() && !each.parseArg)) {
    let earlier: string | undefined;
    command.on(`option:${option.name()}`, (value: string) => {
      if (earlier !== undefined && earlier !== value)
        command.error(`error: ${describeRepetition(`--${option.name()}`)}`);
      earlier = value;
    });
  }
  for (const subcommand of command.commands) refuseRepeatedOptions(subcommand);
}
