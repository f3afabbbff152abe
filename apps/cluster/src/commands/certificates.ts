/** `synod certificates`: creates a certificate authority, and certificates for nodes, gateway and clients. */
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import { isIP } from 'node:net';
import * as path from 'node:path';
import { ownerOnly, parseInteger } from '@synod/core/toolkit';
import type { CertificateAuthority } from '@synod/transport-ws/certificates';
import type { Command } from 'commander';
import { parseIds } from '../addresses.js';
import { itemsOf } from '../config/flag-values.js';
import { readSecurityFile } from '../security/security-files.js';
import { printLine } from './terminal.js';

interface CertificateFlags {
  readonly dir: string;
  readonly nodes: string;
  readonly hosts: string;
  readonly days: string;
}

const authorityDays = 3_650;

/** Imported on demand, so that other commands do not load the ASN.1 library. */
const loadCertificates = () => import('@synod/transport-ws/certificates');

/** Adds the command. */
export function addCertificatesCommand(program: Command): void {
  program
    .command('certificates')
    .description('create a certificate authority, and certificates for nodes, gateway and clients')
    .option('--dir <dir>', 'output directory; an existing authority in it is used', 'certificates')
    .option(
      '--nodes <list>',
      'ids of the nodes and clients to create certificates for',
      'n1,n2,n3,gateway,client',
    )
    .option('--hosts <list>', 'host names and addresses that clients connect to', 'localhost,127.0.0.1')
    .option('--days <n>', 'days until the certificates expire', '90')
    .addHelpText(
      'after',
      `
Example:
  $ synod certificates --dir certs
  $ synod demo --bare --peer-cert certs/{id}.pem --peer-key certs/{id}.key --peer-ca certs/ca.pem \\
      --cert certs/{id}.pem --key certs/{id}.key --cacert certs/ca.pem
  $ synod put color green --endpoint https://127.0.0.1:8700 --cacert certs/ca.pem

Keep ca.key secret, because it can be used to create a certificate for any node. The nodes do not need it.`,
    )
    .action(createCertificates);
}

async function createCertificates(flags: CertificateFlags): Promise<void> {
  const days = parseInteger(Number(flags.days), '--days', 1, authorityDays);
  const ids = parseIds(flags.nodes, 'the node in --nodes');
  const hosts = itemsOf(flags.hosts);
  fs.mkdirSync(flags.dir, { recursive: true, mode: ownerOnly.directory });
  const authority = await openAuthority(flags.dir);
  const { issueCertificate } = await loadCertificates();
  for (const id of ids) {
    const { cert, key } = issueCertificate(authority, {
      dnsNames: [id, ...hosts.filter((host) => isIP(host) === 0)],
      ipAddresses: hosts.filter((host) => isIP(host) !== 0),
      days,
    });
    write(path.join(flags.dir, `${id}.key`), key);
    write(path.join(flags.dir, `${id}.pem`), cert);
    printLine(`${path.join(flags.dir, `${id}.pem`)} for ${[id, ...hosts].join(', ')}, ${days} days`);
  }
}

async function openAuthority(directory: string): Promise<CertificateAuthority> {
  const [certFile, keyFile] = [path.join(directory, 'ca.pem'), path.join(directory, 'ca.key')];
  if (fs.existsSync(keyFile)) {
    const cert = readSecurityFile(certFile, '--dir').toString();
    const key = readSecurityFile(keyFile, '--dir').toString();
    return { name: new X509Certificate(cert).subject.replace(/^CN=/, ''), cert, key };
  }
  const { createAuthority } = await loadCertificates();
  const authority = createAuthority({ name: 'synod authority', days: authorityDays });
  write(keyFile, authority.key);
  write(certFile, authority.cert);
  printLine(`${certFile}: new certificate authority, valid for ${authorityDays} days`);
  return authority;
}

/** Writes a temporary file and renames it, so that a program that watches the path never reads a partial file. */
function write(file: string, text: string): void {
  fs.writeFileSync(`${file}.tmp`, text, { mode: ownerOnly.file });
  fs.renameSync(`${file}.tmp`, file);
}
