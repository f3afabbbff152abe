/** The parts of a diagnosis that differ between `synod node` and `synod etcd`: flags, commands and names of nodes. */
import type { NodeId } from '@synod/core';
import type { ExplainDocument } from '../rest/explain-documents.js';
import type { Observation } from './cluster-view.js';

/** Phrases that a finding uses to tell the operator what to do next. */
export interface Advice {
  readonly electionFlag: string;
  /** The flags to correct after a refused handshake, by refusal code. */
  readonly flagsByRefusal: Readonly<Record<string, string>>;
  /** What to correct after any other refusal. */
  readonly memberFlags: string;
  replace(id: NodeId): string;
  renewCertificate(id: NodeId): string;
}

const forNode: Advice = {
  electionFlag: '--election-ticks',
  flagsByRefusal: {
    WRONG_CLUSTER: 'the same --cluster as the other nodes',
    UNAUTHENTICATED: 'the same --peer-token-file as the other nodes',
    WRONG_CERTIFICATE: 'a --peer-cert that has its id as a DNS name',
    VERSION_MISMATCH: 'the same release as the other nodes',
  },
  memberFlags: 'the same --peers and --engine as the other nodes',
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
  replace: (id) => `replace ${id}: etcdctl member list, then member remove and member add`,
  renewCertificate: (id) => `Write a new certificate to the same file on ${id}. No restart is needed.`,
};

/** Returns the advice for `synod node` or for `synod etcd`, depending on how the nodes were started. */
export function adviceFor({ etcd }: Observation): Advice {
  return etcd === undefined ? forNode : forEtcd;
}

/**
 * Replaces the hexadecimal ids of etcd members by their names, including ids in messages quoted from the engine or the
 * transport. A member without a unique name keeps its id.
 */
export function withMemberNames({ etcd, nodes }: Observation, document: ExplainDocument): ExplainDocument {
  if (etcd === undefined) return document;
  const nameOf = (word: string): string => {
    const name = etcd.nameOf(word);
    return name && nodes.every(({ id }) => id === word || etcd.nameOf(id) !== name) ? name : word;
  };
  return JSON.parse(JSON.stringify(document), (_, value: unknown) =>
    typeof value === 'string' ? value.replace(/\b[0-9a-f]{8,16}\b/g, nameOf) : value,
  );
}
