/**
 * Determines the member identity and the cluster of this process. At the first start, both come from the
 * `--initial-*` flags, a restored snapshot or the running cluster. The result is stored in the data directory, and
 * later starts ignore these flags, as etcd does.
 */
import * as fs from 'node:fs/promises';
import * as http from 'node:http';
import * as https from 'node:https';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError, isNodeId, type NodeId, SynodError } from '@synod/core';
import { readRestoredEtcdDirectory } from '@synod/etcd-server';
import { createDirectory } from '@synod/storage-wal';
import { isWildcard } from '../addresses.js';
import { describeError } from '../exit-codes.js';
import { BodyBudget, readBody } from '../http/http-request.js';
import { deriveClusterName, deriveNodeId, parseEtcdUrl } from '../members/etcd-addresses.js';
import {
  type ClusterDescription,
  descriptionPath,
  isClusterDescription,
  type NamedMember,
} from '../members/etcd-members.js';
import { readIfExists, writeJsonFile } from '../node/cluster-directory.js';
import { parseEngineKind } from '../node/engine-choice.js';
import { seedNode } from '../offline/restore-cluster.js';
import { fieldOf, parseJson } from '../rest/rest-errors.js';
import type { PeerSecurity } from '../security/security-options.js';
import type { EtcdFlags } from './etcd-flags.js';

/** The identity of a member, and the description of its cluster at the time of the member's first start. */
export interface MemberRecord extends ClusterDescription {
  readonly id: NodeId;
}

const fileName = 'etcd-member.json';

/**
 * Reads the record of a data directory.
 *
 * @param data - The directory.
 * @returns `undefined` before the first start.
 * @throws InvalidArgumentError when the file is damaged.
 */
export async function readMemberRecord(data: string): Promise<MemberRecord | undefined> {
  const file = path.join(data, fileName);
  const text = await readIfExists(file);
  if (text === undefined) return undefined;
  const record = parseJson(text);
  const id = fieldOf(record, 'id');
  if (isClusterDescription(record) && isNodeId(id)) return { ...record, id };
  throw new InvalidArgumentError(
    `${file} is damaged: remove it, and restart the member with its original flags`,
  );
}

/**
 * Stores a record durably.
 *
 * @param data - The data directory.
 */
export async function writeMemberRecord(data: string, record: MemberRecord): Promise<void> {
  await createDirectory(data);
  await writeJsonFile(path.join(data, fileName), record);
}

/**
 * Deletes the record, so that the next start reads the `--initial-*` flags again.
 *
 * @param data - The data directory of a member that was never admitted.
 */
export async function removeMemberRecord(data: string): Promise<void> {
  await fs.rm(path.join(data, fileName), { force: true });
}

/**
 * Returns the record for a first start. Imports the data if `etcdctl snapshot restore` has created the directory.
 *
 * @param security - TLS settings for connections to other members.
 * @throws SynodError when the flags contradict each other, or the cluster to join does not have this member.
 */
export async function createMemberRecord(
  flags: EtcdFlags,
  data: string,
  security: PeerSecurity,
): Promise<MemberRecord> {
  const restored = await readRestoredEtcdDirectory(data);
  if (restored !== undefined) {
    const founders = restored.members.map(({ id, name, peerURLs }) => ({
      id: id.toString(16).padStart(16, '0'),
      name,
      peerURLs,
    }));
    const record = foundingRecord(flags, founders, security);
    await seedNode(
      data,
      founders.map(({ id }) => id),
      record.engine,
      restored.machine,
    );
    return record;
  }
  const members = initialMembers(flags);
  const founding = foundingRecord(flags, members, security);
  const own = ownMember(flags, members);
  const advertised = [...flags.list('initial-advertise-peer-urls')].sort();
  if (advertised.length > 0 && advertised.join() !== own.peerURLs.join())
    flags.notes.push(
      `--initial-advertise-peer-urls differs from --initial-cluster, so ${own.peerURLs.join()} is used`,
    );
  if (flags.choice('initial-cluster-state', ['new', 'existing']) === 'new') return founding;
  const others = members.flatMap((member) => (member === own ? [] : member.peerURLs));
  return await findAddedMember(own.peerURLs, others, security);
}

function foundingRecord(
  flags: EtcdFlags,
  members: readonly NamedMember[],
  security: PeerSecurity,
): MemberRecord {
  const urls = members.flatMap(({ peerURLs }) => peerURLs);
  const scheme = security.tls === undefined ? 'http://' : 'https://';
  for (const [position, url] of urls.entries()) {
    parseEtcdUrl(url, '--initial-cluster');
    if (urls.indexOf(url) !== position)
      throw new InvalidArgumentError(`--initial-cluster contains ${url} twice`);
    if (members.length > 1 && !url.startsWith(scheme))
      throw new InvalidArgumentError(
        `--initial-cluster contains ${url}: with these --listen-peer-urls, all peer URLs must start with ${scheme}`,
      );
  }
  return {
    id: ownMember(flags, members).id,
    cluster: deriveClusterName(members.map(({ id }) => id)),
    engine: parseEngineKind(flags.text('engine') || 'raft'),
    index: 0,
    members,
  };
}

function initialMembers(flags: EtcdFlags): readonly NamedMember[] {
  const items = flags.has('initial-cluster')
    ? flags.list('initial-cluster')
    : advertisedPeerUrls(flags).map((url) => `${flags.text('name')}=${url}`);
  const urlsByName = new Map<string, string[]>();
  for (const item of items) {
    const [, name, url = ''] = /^([^=]+)=(.*)$/.exec(item) ?? [];
    if (name === undefined)
      throw new InvalidArgumentError(`--initial-cluster contains "${item}": it must be NAME=URL`);
    urlsByName.set(name, [...(urlsByName.get(name) ?? []), url].sort());
  }
  const token = flags.text('initial-cluster-token');
  return [...urlsByName].map(([name, peerURLs]) => ({ id: deriveNodeId(peerURLs, token), name, peerURLs }));
}

function advertisedPeerUrls(flags: EtcdFlags): readonly string[] {
  if (flags.has('initial-advertise-peer-urls')) return flags.list('initial-advertise-peer-urls');
  return flags
    .list('listen-peer-urls')
    .map((url) => (isWildcard(parseEtcdUrl(url).host) ? url.replace(/\/\/.*:/, '//localhost:') : url));
}

function ownMember(flags: EtcdFlags, members: readonly NamedMember[]): NamedMember {
  // If the restored cluster has only one member and --initial-cluster is not set, --name need not match.
  const isAlone = members.length === 1 && !flags.has('initial-cluster');
  const own = members.find(({ name }) => isAlone || name === flags.text('name'));
  if (own !== undefined) return own;
  const names = members.map(({ name }) => name).join(', ');
  throw new InvalidArgumentError(
    `--name is ${flags.text('name')}: it must be one of the initial members, ${names}`,
  );
}

/**
 * How long to keep asking the members, in milliseconds. They may be starting, or may not know yet that this member was
 * added.
 */
const joinTimeoutMs = 10_000;
const requestTimeoutMs = 2_000;
const retryMs = 250;
const descriptionBytesMax = 1024 * 1024;

/**
 * `--initial-cluster-state existing`: asks the running members for the id that "etcdctl member add" has assigned.
 * Returns the running cluster and the id of this member in it.
 *
 * @param ownUrls - Peer URLs of this member.
 * @param otherUrls - Peer URLs of the other members.
 * @param security - TLS settings for connections to the other members.
 * @throws SynodError `NODE_NOT_FOUND` when no member answers or none lists this member.
 */
async function findAddedMember(
  ownUrls: readonly string[],
  otherUrls: readonly string[],
  security: PeerSecurity,
): Promise<ClusterDescription & { readonly id: NodeId }> {
  const endMs = performance.now() + joinTimeoutMs;
  let problem = '--initial-cluster must also list the running members';
  while (otherUrls.length > 0 && performance.now() < endMs) {
    const answers = await Promise.allSettled(otherUrls.map((url) => fetchDescription(url, security)));
    // Use the newest answer, because a member that is behind may still list a removed member with the same URL.
    const [newest] = answers
      .flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []))
      .sort((left, right) => right.index - left.index);
    const own = newest?.members.find(({ peerURLs }) => peerURLs.some((url) => ownUrls.includes(url)));
    if (newest !== undefined && own !== undefined) return { ...newest, id: own.id };
    const failures = answers.flatMap((answer, at) =>
      answer.status === 'rejected' ? [`${otherUrls[at]}: ${describeError(answer.reason)}`] : [],
    );
    problem =
      newest === undefined
        ? failures.join('; ')
        : `run "etcdctl member add NAME --peer-urls ${ownUrls.join()}" first`;
    await sleep(retryMs);
  }
  throw new SynodError({ code: 'NODE_NOT_FOUND', message: `cannot join the existing cluster: ${problem}` });
}

async function fetchDescription(
  url: string,
  { tls, policy, isUnverified }: PeerSecurity,
): Promise<ClusterDescription> {
  const options = {
    agent: false,
    signal: AbortSignal.timeout(requestTimeoutMs),
    rejectUnauthorized: isUnverified !== true,
    ...tls?.material,
    ...policy?.protocol,
  };
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    (tls === undefined ? http : https).get(url + descriptionPath, options, resolve).on('error', reject);
  });
  const body = String(await readBody(response, descriptionBytesMax, new BodyBudget(descriptionBytesMax)));
  const description = parseJson(body);
  if (isClusterDescription(description)) return description;
  throw new Error(`status ${response.statusCode}, ${JSON.stringify(body.slice(0, 200))}`);
}
