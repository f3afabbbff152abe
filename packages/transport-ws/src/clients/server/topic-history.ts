/** Keeps the topics of one process, and their recent changes, within one budget of memory. */
import type { EncodedUpdate } from './shared-update.js';
import { Topic } from './topic.js';

/** Estimated memory of a kept change without its bytes, and of an idle topic without its name. */
const changeOverheadBytes = 512;
const topicOverheadBytes = 1200;

/** The topics that have subscribers, and those that had some recently, which are called idle. */
export class TopicHistory {
  readonly topics = new Map<string, Topic>();
  /** The kept changes and the idle topics, oldest first. */
  readonly #entries = new Map<EncodedUpdate | Topic, { readonly topic: Topic; readonly bytes: number }>();
  readonly #bytesMax: number;
  readonly #createTopic: (name: string) => Topic;
  #bytes = 0;

  constructor(bytesMax: number, createTopic: (name: string) => Topic) {
    this.#bytesMax = bytesMax;
    this.#createTopic = createTopic;
  }

  /** Adds a subscriber to a topic, which is created if necessary. */
  join(name: string, wake: () => void): Topic {
    // A name that was cut from a long input would keep all of that in memory, so it is copied.
    const topic = this.topics.get(name) ?? this.#createTopic(structuredClone(name));
    this.topics.set(topic.name, topic);
    topic.subscribers.add(wake);
    this.#remove(topic);
    return topic;
  }

  /** Removes a subscriber. An idle topic goes on collecting changes, so that its views can resume. */
  leave(topic: Topic, wake: () => void): void {
    if (topic.subscribers.delete(wake) && topic.subscribers.size === 0 && !topic.isDropped)
      this.#add(topic, topic, topicOverheadBytes + 2 * topic.name.length);
  }

  /** Keeps a change until newer entries need its room. */
  keep(topic: Topic, change: EncodedUpdate): void {
    topic.changes.set(change.version, change);
    this.#add(change, topic, changeOverheadBytes + change.bytes.buffer.byteLength);
  }

  /** Forgets a topic with its changes. */
  drop(name: string): void {
    const topic = this.topics.get(name);
    if (topic === undefined) return;
    this.topics.delete(name);
    for (const entry of [topic, ...topic.changes.values()]) this.#remove(entry);
    topic.drop();
  }

  #add(entry: EncodedUpdate | Topic, topic: Topic, bytes: number): void {
    this.#entries.set(entry, { topic, bytes });
    this.#bytes += bytes;
    if (this.#bytes > this.#bytesMax) this.#evict();
  }

  /** Frees a sixteenth of the budget at once, because finding the first entry of a Map is slow after many deletions. */
  #evict(): void {
    for (const [oldest, { topic }] of this.#entries) {
      if (this.#bytes <= this.#bytesMax * (15 / 16)) return;
      this.#remove(oldest);
      if (oldest instanceof Topic) this.drop(topic.name);
      else topic.changes.delete(oldest.version);
    }
  }

  #remove(entry: EncodedUpdate | Topic): void {
    this.#bytes -= this.#entries.get(entry)?.bytes ?? 0;
    this.#entries.delete(entry);
  }
}
