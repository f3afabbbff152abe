/**
 * Joins a running cluster. The new node sends an HTTP request to the peer port of any member, and is added as a
 * learner. If the cluster has a token, the member sends a challenge. The new node signs it with HMAC-SHA-256 (RFC
 * 2104), using the token as the key. The challenge prevents replay attacks.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { type IncomingMessage, request as requestHttp, type ServerResponse } from 'node:http';
import { request as requestHttps } from 'node:https';
import {
  type EngineKind,
  type Incarnation,
  InvalidArgumentError,
  isNodeId,
  isSynodError,
  type NodeId,
  SynodError,
} from '@synod/core';
import type { TransportTls } from '@synod/transport-ws';
import type { JoinedMembers } from './peer-addresses.js';

/** Identity of the node that joins. */
export interface JoinRequest {
  readonly cluster: string;
  readonly engine: EngineKind;
  readonly id: NodeId;
  /** Incarnation of its storage. */
  readonly incarnation: Incarnation;
  /** Address at which the other nodes can reach the joining node. */
  readonly address: string;
}

/** Token and TLS settings with which the joining node and the member authenticate each other. */
export interface JoinSecurity {
  readonly token?: string | undefined;
  readonly tls?: TransportTls | undefined;
}

const path = '/join';
/** Maximum size of a request or response in bytes. */
const bytesMax = 1024 * 1024;
/** Time limit of one attempt in milliseconds. The member closes the connection after five seconds. */
const attemptMs = 4500;
/** Time between two attempts in milliseconds. */
const againMs = 250;
/** Time for which a challenge (nonce) is valid, in milliseconds. */
const nonceMs = 10_000;

/**
 * Sends the request until a member answers it.
 *
 * @param member - Address of any member, such as `ws://10.0.0.1:7000`.
 * @param request - Identity of this node.
 * @param security - Token and certificates of this node.
 * @param timeoutMs - Time limit.
 * @throws SynodError when no member answers in time, or the cluster refuses the node.
 */
export async function joinCluster(
  member: string,
  request: JoinRequest,
  security: JoinSecurity,
  timeoutMs: number,
): Promise<JoinedMembers> {
  const endMs = performance.now() + timeoutMs;
  let nonce = '';
  for (;;) {
    let problem: string;
    try {
      const { status, text } = await post(member, JSON.stringify({ ...request, nonce }), security);
      const answer = JSON.parse(text) as Answer;
      if (status === 200 && 'members' in answer) return answer;
      if ('nonce' in answer) {
        const isFirst = nonce === '';
        nonce = answer.nonce;
        if (isFirst) continue;
      }
      if (!('code' in answer)) throw new SyntaxError('unknown answer');
      if (!answer.retryable) throw new SynodError(answer);
      nonce = '';
      problem = answer.message;
    } catch (error) {
      if (isSynodError(error)) throw error;
      problem = error instanceof Error ? error.message : String(error);
    }
    if (performance.now() + againMs > endMs)
      throw new SynodError({
        code: 'JOIN_FAILED',
        message: `${request.id} cannot join at ${member}: ${problem}. Set join to the address of a running member`,
        retryable: true,
      });
    await new Promise((resolve) => setTimeout(resolve, againMs));
  }
}

type Answer =
  | JoinedMembers
  | { readonly nonce: string }
  | { readonly code: string; readonly message: string; readonly retryable: boolean };

function post(
  member: string,
  body: string,
  { token, tls }: JoinSecurity,
): Promise<{ readonly status: number | undefined; readonly text: string }> {
  const url = new URL(path, member.replace(/^ws/, 'http'));
  const options = {
    method: 'POST',
    agent: false,
    timeout: attemptMs,
    headers: token === undefined ? {} : { authorization: proofOf(token, body) },
  };
  return new Promise((resolve, reject) => {
    const received = (response: IncomingMessage) =>
      void textOf(response).then((text) => resolve({ status: response.statusCode, text }), reject);
    const request =
      tls === undefined
        ? requestHttp(url, options, received)
        : // Any member can answer, so its certificate may name any node. It must be signed by the cluster's authority.
          requestHttps(url, { ...options, ...pemOf(tls), checkServerIdentity: () => undefined }, received);
    request.on('timeout', () => request.destroy(new Error(`no answer within ${attemptMs} ms`)));
    request.on('error', reject);
    request.end(body);
  });
}

function pemOf({ key, cert, ca }: TransportTls): { key: Buffer; cert: Buffer; ca: Buffer[] } {
  const bytes = (pem: string | Uint8Array) => Buffer.from(pem as string);
  return { key: bytes(key), cert: bytes(cert), ca: [ca].flat().map((pem) => bytes(pem as string)) };
}

/** Parts of {@link JoinRequests}. */
export interface JoinRequestParts {
  readonly cluster: string;
  readonly engine: EngineKind;
  readonly token: string | undefined;
  /** Returns the incarnation that this node has recorded for a peer. */
  known(id: NodeId): Incarnation | undefined;
  /** Adds a node as a learner. */
  add(id: NodeId, address: string): Promise<JoinedMembers>;
}

/** Answers the requests of nodes that join. */
export class JoinRequests {
  readonly #parts: JoinRequestParts;
  readonly #secret = randomBytes(32);

  constructor(parts: JoinRequestParts) {
    this.#parts = parts;
  }

  /** Answers a request. `certificateNames` tells whether the sender's certificate was issued for a given node id. */
  async answer(
    request: IncomingMessage,
    response: ServerResponse,
    certificateNames: ((id: NodeId) => boolean) | undefined,
  ): Promise<void> {
    let status = 200;
    let answer: Answer;
    try {
      if (request.method !== 'POST' || request.url !== path)
        throw new SynodError({ code: 'NOT_FOUND', message: `only POST ${path} is answered here` });
      answer = await this.#answerTo(await textOf(request), request.headers.authorization, certificateNames);
    } catch (error) {
      status = 400;
      const { code, message, retryable } = isSynodError(error)
        ? error
        : { code: 'MALFORMED', message: String(error), retryable: false };
      // Joining is idempotent, so it can also be retried after a timeout.
      answer = { code, message, retryable: retryable || code === 'TIMED_OUT' };
    }
    response.writeHead(status, { Connection: 'close', 'Content-Type': 'application/json' });
    response.end(JSON.stringify(answer));
  }

  async #answerTo(
    text: string,
    proof: string | undefined,
    certificateNames: ((id: NodeId) => boolean) | undefined,
  ): Promise<Answer> {
    const { cluster, engine, token, known, add } = this.#parts;
    const request = JSON.parse(text) as JoinRequest & { readonly nonce: string };
    const { id, address, incarnation } = request;
    if (!isNodeId(id) || typeof address !== 'string')
      throw new InvalidArgumentError('id or address is missing');
    if (token !== undefined) {
      if (!this.#nonces().includes(request.nonce)) return { nonce: this.#nonces()[0] ?? '' };
      if (!isEqual(proof, proofOf(token, text)))
        throw refused(
          'UNAUTHENTICATED',
          `${id} does not have the cluster's token: configure the same token on all nodes`,
        );
    }
    if (certificateNames?.(id) === false)
      throw refused(
        'WRONG_CERTIFICATE',
        `the certificate of ${id} does not contain its id: issue a certificate with the node id as a DNS name`,
      );
    if (request.cluster !== cluster)
      throw refused('WRONG_CLUSTER', `this is a member of the cluster ${cluster}, not of ${request.cluster}`);
    if (request.engine !== engine)
      throw refused(
        'WRONG_ENGINE',
        `the cluster uses ${engine}, not ${request.engine}: set engine to "${engine}"`,
      );
    const recorded = known(id);
    if (recorded !== undefined && recorded !== incarnation) throw lostDisk(id);
    return await add(id, address);
  }

  /** Returns the current nonce and the previous one. */
  #nonces(): readonly string[] {
    const period = Math.floor(performance.now() / nonceMs);
    return [period, period - 1].map((each) =>
      createHmac('sha256', this.#secret).update(String(each)).digest('hex'),
    );
  }
}

/**
 * Returns the error for a node whose disk was lost.
 *
 * @param member - Address of another member, if known.
 */
export function lostDisk(id: NodeId, member = 'ws://HOST:PORT'): SynodError {
  return refused(
    'INCARNATION_LOST',
    `the disk of ${id} was replaced or wiped, and the votes on it are lost: restore its original ` +
      'directory, but never an older copy. If it is lost, open a node with a new id and an empty ' +
      `directory, with join: '${member}', and call node.members.replace('${id}', 'NEW ID')`,
  );
}

function refused(code: string, message: string): SynodError {
  return new SynodError({ code, message });
}

function proofOf(token: string, body: string): string {
  return createHmac('sha256', token).update('synod join 1\0').update(body).digest('hex');
}

function isEqual(proof: string | undefined, expected: string): boolean {
  const [given, wanted] = [Buffer.from(proof ?? ''), Buffer.from(expected)];
  return given.length === wanted.length && timingSafeEqual(given, wanted);
}

async function textOf(message: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of message as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > bytesMax) throw new RangeError(`more than ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}
