/** `--initial-cluster-state existing`: asks the running members for the id that "etcdctl member add" has assigned. */
import * as http from 'node:http';
import * as https from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { type NodeId, SynodError } from '@synod/core';
import { describeError } from '../exit-codes.js';
import { BodyBudget, readBody } from '../http/request-body.js';
import {
  type ClusterDescription,
  descriptionPath,
  isClusterDescription,
} from '../members/cluster-description.js';
import { parseJson } from '../rest/rest-errors.js';
import type { PeerSecurity } from '../security/security-options.js';

/**
 * How long to keep asking the members, in milliseconds. They may be starting, or may not know yet that this member was
 * added.
 */
const joinTimeoutMs = 10_000;
const requestTimeoutMs = 2_000;
const retryMs = 250;
const descriptionBytesMax = 1024 * 1024;

/**
 * Returns the running cluster and the id of this member in it.
 *
 * @param ownUrls - Peer URLs of this member.
 * @param otherUrls - Peer URLs of the other members.
 * @param security - TLS settings for connections to the other members.
 * @throws SynodError `NODE_NOT_FOUND` when no member answers or none lists this member.
 */
export async function findAddedMember(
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
