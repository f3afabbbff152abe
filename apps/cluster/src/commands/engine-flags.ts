/** Options for timing, snapshots and recordings that several commands share. */

import { type Command, Option } from 'commander';
import { recordBytesMaxDefault, snapshotDefaults, timingDefaults } from '../node/node-options.js';
import { storeHelp } from '../node/store-choice.js';

/**
 * Adds the options.
 *
 * @returns The same command.
 */
export function addEngineFlags(command: Command): Command {
  return command
    .addOption(
      new Option('--engine <name>', 'consensus engine: raft or paxos').env('SYNOD_ENGINE').default('raft'),
    )
    .option('--store <kind>', storeHelp, 'memory')
    .option('--tick-ms <ms>', 'length of a tick, the time unit of the engine', String(timingDefaults.tickMs))
    .option(
      '--election-ticks <n>',
      'minimum election timeout; each timeout is random, from n to 2n ticks',
      String(timingDefaults.electionTicks),
    )
    .option(
      '--heartbeat-ticks <n>',
      'time between heartbeats of the leader',
      String(timingDefaults.heartbeatTicks),
    )
    .option(
      '--snapshot-entries <n>',
      'number of log entries between snapshots',
      String(snapshotDefaults.snapshotEntries),
    )
    .option(
      '--retained-entries <n>',
      'number of older log entries to keep after a snapshot',
      String(snapshotDefaults.retainedEntries),
    )
    .option(
      '--skip-command <index@term,…>',
      'committed commands to skip because the state machine fails on them; must be the same on all nodes',
    )
    .option(
      '--record <dir>',
      'keep a recording of the most recent steps in this directory, for synod replay and the dashboard',
    )
    .option(
      '--record-bytes-max <n>',
      "size of a node's recording at which its oldest files are deleted",
      String(recordBytesMaxDefault),
    );
}
