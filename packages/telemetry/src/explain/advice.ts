/** The parts of findings and errors that depend on how the nodes were started: options and commands. */
import type { NodeId } from '@synod/core';
import type { Program } from '../documents/status-documents.js';

/** Exit code of a process whose node has lost its disk. */
export const lostDiskExitCode = 11;

/** Phrases that a finding uses to tell the operator what to do next. */
export interface Advice {
  readonly electionFlag: string;
  /** The flags to correct after a refused handshake, by refusal code. */
  readonly flagsByRefusal: Readonly<Record<string, string>>;
  /** What to correct after any other refusal. */
  readonly memberFlags: string;
  /** The options of recordings, how to enable them, and what to change when the log is too large for a checkpoint. */
  readonly recording: Readonly<Record<'directory' | 'bytesMax' | 'enable' | 'largeLog', string>>;
  replace(id: NodeId): string;
  renewCertificate(id: NodeId): string;
}

const forNode: Advice = {
  electionFlag: '--election-timeout-ms',
  flagsByRefusal: {
    WRONG_CLUSTER: 'the same --cluster as the other nodes',
    UNAUTHENTICATED: 'the same --peer-token-file as the other nodes',
    WRONG_CERTIFICATE: 'a --peer-cert that has its id as a DNS name',
    VERSION_MISMATCH: 'the same release as the other nodes',
  },
  memberFlags: 'the same --peers and --engine as the other nodes',
  recording: {
    directory: '--record',
    bytesMax: '--record-bytes-max',
    enable: 'start the nodes with --record DIR',
    largeLog:
      'raise --record-bytes-max and --election-timeout-ms, or lower --snapshot-entries and --retained-entries',
  },
  replace: (id) => `start a node NEW with --join and run: synod member replace ${id} NEW`,
  renewCertificate: (id) =>
    `Write a new certificate to the same file (no restart is needed): synod certificates --nodes ${id}`,
};

const forEtcd: Advice = {
  electionFlag: '--election-timeout',
  flagsByRefusal: {
    WRONG_CLUSTER: 'the same --initial-cluster and --initial-cluster-token as the other members',
    WRONG_CERTIFICATE: 'a --peer-cert-file that the others accept',
    VERSION_MISMATCH: 'the same release as the other nodes',
  },
  memberFlags: 'the same --initial-cluster and --engine as the other members',
  recording: forNode.recording,
  replace: (id) => `replace ${id}: etcdctl member list, then member remove and member add`,
  renewCertificate: (id) => `Write a new certificate to the same file on ${id}. No restart is needed.`,
};

const forLibrary: Advice = {
  electionFlag: 'electionTimeoutMs',
  flagsByRefusal: {
    WRONG_CLUSTER: 'the same option cluster as the other nodes',
    UNAUTHENTICATED: 'the same option token as the other nodes',
    WRONG_CERTIFICATE: 'a certificate in tls that has its id as a DNS name',
    VERSION_MISMATCH: 'the same release as the other nodes',
  },
  memberFlags: 'the same options peers and engine as the other nodes',
  recording: {
    directory: 'monitoring.record.directory',
    bytesMax: 'monitoring.record.bytesMax',
    enable: 'open the nodes with the option monitoring.record.directory',
    largeLog: 'raise monitoring.record.bytesMax and electionTimeoutMs',
  },
  replace: (id) => `open a node NEW with the option join, and call node.members.replace('${id}', 'NEW')`,
  renewCertificate: (id) =>
    `Write a new certificate to the file that the option tls of ${id} names. If the option holds the PEM itself, restart ${id} with the new one.`,
};

/** Returns the advice for a program. Default: `synod node`. */
export function adviceFor({ program = 'node' }: { readonly program?: Program | undefined }): Advice {
  return { node: forNode, etcd: forEtcd, library: forLibrary }[program];
}
