/**
 * Merges the events of all nodes into one stream. The gateway reads the event stream of each node, resumes where it
 * stopped after a disconnect, and publishes each event once.
 */
import type { ClientRequest, IncomingMessage } from 'node:http';
import { type EventFeed, EventStreamDecoder } from '../http/event-feed.js';
import type { EventDocument } from '../rest/rest-documents.js';
import { fieldOf, parseJson } from '../rest/rest-errors.js';
import type { KnownNode } from './node-directory.js';

const reconnectMs = 500;
const clockErrorMsMax = 1_000;
/** Time after connecting during which a node is assumed to be replaying its past events, in milliseconds. */
const replayMs = 1_000;
/**
 * Time without data after which a connection counts as dead, in milliseconds. Longer than the heartbeat interval of a
 * stream.
 */
const idleTimeoutMs = 40_000;

/** Reads the events of one node. */
export class NodeEventsFollower {
  readonly #node: KnownNode;
  readonly #feed: EventFeed;
  #lastId = 0;
  #connectedAtMs = 0;
  #request: ClientRequest | undefined;
  #timer: NodeJS.Timeout | undefined;
  #closed = false;

  /** @param feed - The feed to publish to. */
  constructor(node: KnownNode, feed: EventFeed) {
    this.#node = node;
    this.#feed = feed;
  }

  /** Starts reading. */
  start(): void {
    if (this.#closed) return;
    const request = this.#node.client.open({ method: 'GET', target: `/v1/events?since=${this.#lastId}` });
    this.#request = request;
    request.setTimeout(idleTimeoutMs, () => request.destroy());
    request.on('response', (incoming) => this.#read(incoming));
    request.on('error', () => {});
    request.on('close', () => {
      if (!this.#closed) this.#timer = setTimeout(() => this.start(), reconnectMs);
    });
    request.end();
  }

  /** Stops reading. */
  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#request?.destroy();
  }

  #read(incoming: IncomingMessage): void {
    incoming.on('error', () => {});
    if (incoming.statusCode !== 200) {
      incoming.resume();
      return;
    }
    this.#connectedAtMs = performance.now();
    const decoder = new EventStreamDecoder();
    incoming.setEncoding('utf8');
    incoming.on('data', (text: string) => {
      for (const data of decoder.push(text)) this.#publish(parseJson(data));
    });
  }

  #publish(document: unknown): void {
    if (!isEvent(document) || document.node !== this.#node.id) return;
    // The node sends only events after the last id. A smaller id means that the node restarted with its clock set back.
    this.#lastId = document.id;
    const { node, timeMs, event } = document;
    const gatewayTimeMs = Date.now();
    const aheadMs = timeMs - gatewayTimeMs;
    const errorMs = performance.now() - this.#connectedAtMs < replayMs ? aheadMs : Math.abs(aheadMs);
    this.#feed.publish({ node, timeMs, event, ...(errorMs > clockErrorMsMax ? { gatewayTimeMs } : {}) });
  }
}

function isEvent(document: unknown): document is EventDocument {
  return (
    typeof fieldOf(document, 'id') === 'number' &&
    typeof fieldOf(document, 'timeMs') === 'number' &&
    typeof fieldOf(document, 'node') === 'string' &&
    typeof fieldOf(fieldOf(document, 'event'), 'type') === 'string'
  );
}
