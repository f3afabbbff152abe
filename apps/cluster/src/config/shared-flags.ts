/** Options that several commands share: timing, snapshots, recordings, certificates and tokens. */

import { recordBytesMaxDefault } from '@synod/telemetry/internal';
import { type Command, Option } from 'commander';

/** Adds the options. */
export function addEngineFlags(command: Command): Command {
  return command
    .addOption(
      new Option('--engine <name>', 'consensus engine: raft or paxos').env('SYNOD_ENGINE').default('raft'),
    )
    .option(
      '--store <kind>',
      'where values and history are kept: memory, or lmdb for data larger than the memory',
      'memory',
    )
    .option('--election-timeout-ms <ms>', 'minimum election timeout', '500')
    .option('--heartbeat-ms <ms>', 'time between heartbeats of the leader', '100')
    .option('--snapshot-entries <n>', 'number of log entries between snapshots', '10000')
    .option('--retained-entries <n>', 'number of older log entries to keep after a snapshot', '5000')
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

/** Adds the TLS and token options for serving a client port. */
export function addClientPortFlags(command: Command): Command {
  return command
    .option('--cert <file>', 'certificate for clients, in PEM; clients then use https://')
    .option('--key <file>', 'private key of the certificate, in PEM')
    .option('--client-ca <file>', 'certificate authorities of clients; clients must present a certificate')
    .option('--token-file <file>', 'tokens, one per line; clients must send one of them')
    .option(
      '--insecure-allow-any-client',
      'beyond loopback, let anyone who can connect read and change everything',
    );
}

/** Adds the TLS and token options for connections between nodes. */
export function addPeerSecurityFlags(command: Command): Command {
  return command
    .option(
      '--peer-cert <file>',
      'certificate for connections between nodes, in PEM, with the id of this node as DNS name; --peers then uses wss://',
    )
    .option('--peer-key <file>', 'private key of the certificate, in PEM')
    .option('--peer-ca <file>', 'certificate authorities of the other nodes, in PEM')
    .option(
      '--peer-token-file <file>',
      'secrets shared by all nodes, one per line; the first is used, all are accepted',
    )
    .option('--insecure-allow-any-peer', 'beyond loopback, let anyone who can connect join the cluster');
}

/** Adds the TLS and token options of commands that connect to a client port. */
export function addClientSecurityFlags(command: Command): Command {
  return command
    .option('--cacert <file>', 'certificate authorities of the server, in PEM', process.env.SYNOD_CACERT)
    .option('--cert <file>', 'client certificate to send, in PEM', process.env.SYNOD_CERT)
    .option('--key <file>', 'private key of the certificate, in PEM', process.env.SYNOD_KEY)
    .option(
      '--token-file <file>',
      'file whose first line is the token to send',
      process.env.SYNOD_TOKEN_FILE,
    );
}
