/** Options for certificates and tokens that several commands share. */
import type { Command } from 'commander';

/**
 * Adds the TLS and token options for serving a client port.
 *
 * @returns The same command.
 */
export function addClientPortFlags(command: Command): Command {
  return command
    .option('--cert <file>', 'certificate for clients, in PEM; clients then use https://')
    .option('--key <file>', 'private key of the certificate, in PEM')
    .option('--client-ca <file>', 'certificate authorities of clients; clients must present a certificate')
    .option('--token-file <file>', 'tokens, one per line; clients must send one of them');
}

/**
 * Adds the TLS and token options for connections between nodes.
 *
 * @returns The same command.
 */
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
    );
}

/**
 * Adds the TLS and token options of commands that connect to a client port.
 *
 * @returns The same command.
 */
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
