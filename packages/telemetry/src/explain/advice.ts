/** The parts of findings and errors that depend on how the nodes were started: options and commands. */
import type { NodeId } from '@synod/core';
import { type Program, type SettingName, spellSetting } from '@synod/node/internal';

/** Exit code of a process whose node has lost its disk. */
export const lostDiskExitCode = 11;

/** Phrases that a finding uses to tell the operator what to do next. */
export type Advice = ReturnType<typeof adviceFor>;

/** Returns the advice for the users of `program`, with its own option or flag names. Default: `synod node`. */
export function adviceFor({ program = 'node' }: { readonly program?: Program | undefined }) {
  const spell = (name: SettingName) => spellSetting(name, program);
  const same = (...names: SettingName[]) => `the same ${names.map(spell).join(' and ')} as the other nodes`;
  const isEtcd = program === 'etcd';
  const flagsByRefusal: Readonly<Record<string, string>> = {
    WRONG_CLUSTER: isEtcd ? same('initialCluster', 'initialClusterToken') : same('cluster'),
    WRONG_ADDRESS: `its earlier address, or with ${spell('join')} if it has moved`,
    UNAUTHENTICATED: same('peerTokenFile'),
    WRONG_CERTIFICATE: `a certificate in ${spell('peerCert')} that ${isEtcd ? 'the others accept' : 'has its id as a DNS name'}`,
    VERSION_MISMATCH: 'the same release as the other nodes',
  };
  return {
    /** The term that findings use for the application that embeds the node; `undefined` for a standalone node. */
    host: program === 'library' ? 'host application' : undefined,
    electionFlag: spell('electionTimeoutMs'),
    /** The settings to correct after a refused handshake, by refusal code. */
    flagsByRefusal,
    /** What to correct after any other refusal. */
    memberFlags: same(isEtcd ? 'initialCluster' : 'peers', 'engine'),
    /** Names of the recording settings, and advice for when recording is off or the log is too large to record. */
    recording: {
      directory: spell('record'),
      bytesMax: spell('recordBytesMax'),
      enable: `start the nodes with ${spell('record')}${program === 'library' ? '' : ' DIR'}`,
      largeLog: `raise ${spell('recordBytesMax')} and ${spell('electionTimeoutMs')}, or lower ${spell('snapshotEntries')} and ${spell('retainedEntries')}`,
    },
    replace: (id: NodeId) =>
      ({
        node: `start a node NEW with --join and run: synod member replace ${id} NEW`,
        etcd: `replace ${id}: etcdctl member list, then member remove and member add`,
        library: `open a node NEW with the option join, and call node.members.replace('${id}', 'NEW')`,
      })[program],
    promote: (id: NodeId) =>
      ({
        node: `synod member promote ${id}`,
        etcd: 'etcdctl member list, then member promote',
        library: `call node.members.promote('${id}')`,
      })[program],
    renewCertificate: (id: NodeId) =>
      ({
        node: `Replace the certificate and key files of ${id}; no restart is needed. To create them where ca.key is, run: synod certificates --renew --dir DIR`,
        etcd: `Write a new certificate to the same file on ${id}. No restart is needed.`,
        library: `Write a new certificate to the file that the option tls of ${id} names. If the option holds the PEM itself, restart ${id} with the new one.`,
      })[program],
  };
}
