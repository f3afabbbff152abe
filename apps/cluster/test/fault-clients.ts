/**
 * Clients of the fault test. Each runs in a closed loop and records its requests and their results. Writes with an unknown
 * outcome are not retried.
 */
import type { Random } from '@synod/core';
import type {
  CompareAndSetDocument,
  DeleteDocument,
  KeyValueDocument,
  PutDocument,
  RangeDocument,
  ReadDocument,
} from '@synod/telemetry/internal';
import type { FaultHistory, FoundKey, WriteOutcome } from './fault-history.js';
import type { AttemptResult, OutgoingRequest, RequestRouter } from './fault-requests.js';

/** Counter that clients increment. */
export const counterKey = 'counter/plain';

/** State of one client. */
export interface ClientParts {
  /** Name of the client; part of its keys and values. */
  readonly name: string;
  /** Sends its requests. */
  readonly router: RequestRouter;
  /** Records its operations. */
  readonly history: FaultHistory;
  /** Source of random decisions. */
  readonly random: Random;
  /** Stops the client when aborted. */
  readonly signal: AbortSignal;
}

const blockKeys = 500;
const churnKeys = 8;

/** Writes new keys, each only once, regardless of the result. */
export async function writeUniqueKeys(client: ClientParts): Promise<void> {
  const { name, random, signal } = client;
  for (let number = 0; !signal.aborted; number++) {
    const key = `unique/${name}/${Math.floor(number / blockKeys)}/${number}`;
    await put(client, key, `${name}-${number}-${'x'.repeat(random.integer(0, 200))}`);
  }
}

/** Overwrites, deletes and reads a few keys that several clients share. */
export async function churnSharedKeys(client: ClientParts): Promise<void> {
  const { name, random, signal } = client;
  for (let number = 0; !signal.aborted; number++) {
    const key = `churn/${random.integer(0, churnKeys)}`;
    const choice = random.float();
    if (choice < 0.4) await put(client, key, `${name}-${number}`);
    else if (choice < 0.6) await remove(client, key);
    else await readByPrefix(client, key, random.chance(0.8));
  }
}

/** Increments a counter with compare-and-set. After an unknown outcome it continues, so the count may be higher. */
export async function incrementCounter(client: ClientParts): Promise<void> {
  const { signal, name } = client;
  for (let number = 0; !signal.aborted; number++) {
    const current = await readByPrefix(client, counterKey, true);
    if (current === 'failed') continue;
    const write = increment(counterKey, current, `${name}-${number}`);
    const beganMs = performance.now();
    recordIncrement(client, write, beganMs, await client.router.attempt(write.request));
    await pause(client, 4);
  }
}

/** Reads keys whose writes were acknowledged, from random nodes. They must exist. Sometimes reads the counter. */
export async function readAcknowledgedKeys(client: ClientParts): Promise<void> {
  const { router, history, random, signal } = client;
  while (!signal.aborted) {
    router.selectRandom();
    if (random.chance(0.2)) {
      await readByPrefix(client, counterKey, random.chance(0.8));
      continue;
    }
    const { writes } = history;
    // In half of the cases one of the newest keys, which a lagging node may not have yet.
    const oldest = random.chance(0.5) ? Math.max(0, writes.length - 20) : 0;
    const write = writes.length === 0 ? undefined : writes[random.integer(oldest, writes.length)];
    if (write?.outcome === 'acknowledged' && write.key.startsWith('unique/'))
      await readKey(client, write.key);
    else await pause(client, 2);
  }
}

async function put(client: ClientParts, key: string, value: string): Promise<void> {
  const beganMs = performance.now();
  const result = await client.router.attempt<PutDocument>({
    method: 'PUT',
    target: targetOf(key),
    body: value,
  });
  const revision = result.type === 'answered' ? result.document.revision : undefined;
  record(client, { key, value, beganMs }, result, revision);
  await pause(client, result.type === 'answered' ? 4 : 50);
}

async function remove(client: ClientParts, key: string): Promise<void> {
  const beganMs = performance.now();
  const result = await client.router.attempt<DeleteDocument>({ method: 'DELETE', target: targetOf(key) });
  if (result.type === 'answered' && result.document.deleted === 0) {
    const { revision } = result.document;
    const read = { key, source: result.source, linearizable: true, revision, found: undefined };
    client.history.read({ ...read, beganMs, endedMs: performance.now() });
  } else {
    const revision = result.type === 'answered' ? result.document.revision : undefined;
    record(client, { key, value: undefined, beganMs }, result, revision);
  }
  await pause(client, result.type === 'answered' ? 4 : 50);
}

interface Begun {
  readonly key: string;
  readonly value: string | undefined;
  readonly expectedModRevision?: number;
  readonly beganMs: number;
}

function record(
  { history }: ClientParts,
  begun: Begun,
  result: AttemptResult<unknown>,
  revision: number | undefined,
): void {
  const outcome: WriteOutcome = result.type === 'answered' ? 'acknowledged' : result.type;
  const endedMs = outcome === 'unknown' ? Number.POSITIVE_INFINITY : performance.now();
  history.wrote({ ...begun, endedMs, outcome, ...(revision === undefined ? {} : { revision }) });
}

interface Increment {
  readonly key: string;
  readonly value: string;
  readonly expectedModRevision: number;
  readonly request: OutgoingRequest;
}

function increment(key: string, current: FoundKey | undefined, token: string): Increment {
  const count = Number(current?.value.split(' ')[0] ?? 0);
  const value = `${count + 1} ${token}`;
  const expectedModRevision = current?.modRevision ?? 0;
  const body = JSON.stringify({ expectedModRevision, value });
  const request: OutgoingRequest = { method: 'POST', target: `${targetOf(key)}/compare-and-set`, body };
  return { key, value, expectedModRevision, request };
}

function recordIncrement(
  client: ClientParts,
  { key, value, expectedModRevision }: Increment,
  beganMs: number,
  result: AttemptResult<CompareAndSetDocument>,
): void {
  if (result.type === 'answered' && !result.document.succeeded) {
    const { revision, current } = result.document;
    const found = current === undefined ? undefined : foundKey(current);
    if ((found?.modRevision ?? 0) === expectedModRevision)
      client.history.violated(
        `a compare-and-set of ${key} failed, but the key is at revision ${expectedModRevision}`,
      );
    const read = { key, source: result.source, linearizable: true, revision, found };
    client.history.read({ ...read, beganMs, endedMs: performance.now() });
    return;
  }
  const revision = result.type === 'answered' ? result.document.revision : undefined;
  record(client, { key, value, expectedModRevision, beganMs }, result, revision);
}

async function readKey(client: ClientParts, key: string): Promise<void> {
  const beganMs = performance.now();
  const result = await client.router.attempt<ReadDocument>({ method: 'GET', target: targetOf(key) });
  if (result.type !== 'answered') {
    if (result.code === 'KEY_NOT_FOUND')
      client.history.violated(`${result.source} did not find ${key}, whose write was acknowledged`);
    await pause(client, 50);
    return;
  }
  const { document, source } = result;
  const read = { key, source, linearizable: true, revision: document.revision, found: foundKey(document) };
  client.history.read({ ...read, beganMs, endedMs: performance.now() });
}

/** Reads a key that may not exist. Uses a range request, because it returns the revision in both cases. */
async function readByPrefix(
  client: ClientParts,
  key: string,
  linearizable: boolean,
): Promise<FoundKey | undefined | 'failed'> {
  const beganMs = performance.now();
  const consistency = linearizable ? 'linearizable' : 'stale';
  const target = `/v1/kv?prefix=${encodeURIComponent(key)}&consistency=${consistency}`;
  const result = await client.router.attempt<RangeDocument>({ method: 'GET', target });
  if (result.type !== 'answered') {
    await pause(client, 50);
    return 'failed';
  }
  const { keys, revision } = result.document;
  const [first] = keys;
  const found = first !== undefined && 'valueBase64' in first ? foundKey(first) : undefined;
  const read = { key, source: result.source, linearizable, revision, found };
  client.history.read({ ...read, beganMs, endedMs: performance.now() });
  return found;
}

/** Converts a key in a response to the format of the history. */
export function foundKey({ value = '', modRevision, version }: KeyValueDocument): FoundKey {
  return { value, modRevision, version };
}

function targetOf(key: string): string {
  return `/v1/kv/${encodeURIComponent(key)}`;
}

async function pause({ random }: ClientParts, maxMs: number): Promise<void> {
  const pauseMs = random.integer(0, maxMs);
  await new Promise((resolve) => setTimeout(resolve, pauseMs));
}
