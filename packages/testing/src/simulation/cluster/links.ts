/**
 * The simulated network, which loses, duplicates, reorders, delays and damages frames. Each link has its own random
 * stream. With `conditions.inOrder`, a link normally preserves message order, like a single connection. Late copies
 * from `echo` are one exception. Without that setting, messages can overtake each other, as they can after a reconnect.
 */
import type { Random } from '@synod/core';
import { BytePool } from '@synod/core/toolkit';
import { openFrame } from '@synod/integrity';
import { check } from '../checks/violation.js';
import type { Coverage } from '../coverage.js';
import { exponential } from '../drawing.js';
import type { EventQueue } from '../event-queue.js';
import type { Conditions } from '../scripts/script.js';

const expectation = { frameBytesMax: 1 << 26 };

interface Link {
  readonly random: Random;
  /** Number of active faults that cut the link. */
  cuts: number;
  /** Number of active faults that hold back messages. */
  clogs: number;
  /** Frames that are held back. */
  held: Uint8Array[];
  /** Arrival time of the latest frame, on a link that preserves order. */
  latestUs: number;
}

/** Fault rates for all links. If several faults set the same rate, the highest one is used. */
export type Rate = 'loss' | 'duplicate' | 'echo' | 'corrupt' | 'delay';

/** The parts of the simulation that the links use. */
export interface LinkWorld {
  readonly queue: EventQueue;
  readonly conditions: Conditions;
  readonly coverage: Coverage;
  /** Passes the payload of an intact frame to its receiver. */
  deliver(from: number, to: number, payload: Uint8Array): void;
}

/** All links between the nodes of a cluster. Nodes are numbered from 0. */
export class Links {
  readonly #world: LinkWorld;
  readonly #links: Link[] = [];
  readonly #damagedFrames = new WeakSet<Uint8Array>();
  readonly #nodes: number;
  readonly #rates: Readonly<Record<Rate, number[]>> = {
    loss: [],
    duplicate: [],
    echo: [],
    corrupt: [],
    delay: [],
  };
  #echoLateUs = 0;
  /** Memory for the copies of frames. It is pooled, because allocating a small array for each frame would be slow. */
  readonly #pool = new BytePool();

  constructor(world: LinkWorld, nodes: number, random: Random) {
    this.#world = world;
    this.#nodes = nodes;
    for (let link = 0; link < nodes * nodes; link++)
      this.#links.push({ random: random.fork(`link ${link}`), cuts: 0, clogs: 0, held: [], latestUs: 0 });
  }

  /** Whether the link from one node to another is cut. */
  isCut(from: number, to: number): boolean {
    return this.#link(from, to).cuts > 0;
  }

  /** Cuts a link. Returns a function that ends this cut. */
  cut(from: number, to: number): () => void {
    const link = this.#link(from, to);
    link.cuts++;
    return () => link.cuts--;
  }

  /** Holds back all messages of a link. Returns a function that delivers them all together. */
  clog(from: number, to: number): () => void {
    const link = this.#link(from, to);
    link.clogs++;
    return () => {
      link.clogs--;
      if (link.clogs > 0) return;
      const { held } = link;
      link.held = [];
      for (const frame of held) this.#arrive(link, from, to, frame, link.random.integer(0, 1_000));
    };
  }

  /** Sets a fault rate. Returns a function that ends this fault. */
  rate(name: Rate, value: number): () => void {
    const rates = this.#rates[name];
    rates.push(value);
    return () => rates.splice(rates.indexOf(value), 1);
  }

  /** Delivers some messages a second time, up to `lateUs` later. Returns a function that ends this fault. */
  echo(chance: number, lateUs: number): () => void {
    this.#echoLateUs = lateUs;
    return this.rate('echo', chance);
  }

  /** Draws the delay of a message on a link. */
  delayUs(from: number, to: number): number {
    return this.#delayUs(this.#link(from, to));
  }

  /**
   * Sends a frame.
   *
   * @param bytes - The frame, which is copied.
   * @returns `false` when the sender can detect that the link is cut.
   */
  send(from: number, to: number, bytes: Uint8Array): boolean {
    const link = this.#link(from, to);
    this.#world.queue.trace(bytes.length * 4096 + from * 64 + to);
    if (link.cuts > 0) {
      this.#world.coverage.reach('message dropped on a cut link');
      return false;
    }
    const { random } = link;
    if (happens(random, this.#rates.loss)) {
      this.#world.coverage.reach('message lost');
      return true;
    }
    const frame = this.#pool.copy(bytes);
    if (happens(random, this.#rates.duplicate)) {
      this.#world.coverage.reach('message duplicated');
      this.#arrive(link, from, to, frame, this.#delayUs(link) * random.integer(1, 20));
    }
    if (happens(random, this.#rates.echo)) {
      this.#world.coverage.reach('message delivered again late');
      this.#plan(random.float() * this.#echoLateUs, from, to, frame);
    }
    const sent = happens(random, this.#rates.corrupt) ? this.#damaged(random, frame) : frame;
    if (link.clogs > 0) link.held.push(sent);
    else this.#arrive(link, from, to, sent, this.#delayUs(link));
    return true;
  }

  /**
   * Ends all faults of the network, and drops the messages that are held back. Afterwards, do not call the functions
   * that `cut`, `clog`, `rate` or `echo` returned for those faults.
   */
  heal(): void {
    for (const link of this.#links) {
      link.cuts = 0;
      link.clogs = 0;
      // Healed links count as new connections, so new frames need not wait for those in flight.
      link.latestUs = 0;
      link.held = [];
    }
    for (const rates of Object.values(this.#rates)) rates.length = 0;
  }

  #link(from: number, to: number): Link {
    const link = this.#links[from * this.#nodes + to];
    if (link === undefined) throw new RangeError(`node ${from} or node ${to} does not exist`);
    return link;
  }

  #delayUs(link: Link): number {
    const { random } = link;
    const { delayLeastUs, delayMeanUs } = this.#world.conditions;
    const meanUs = Math.max(delayMeanUs, ...this.#rates.delay);
    // One in a hundred messages is much slower, because a heavy tail reveals bugs that exponential delays hide.
    const tail = random.chance(0.01) ? random.integer(2, 30) : 1;
    return delayLeastUs + exponential(random, meanUs) * tail;
  }

  #arrive(link: Link, from: number, to: number, frame: Uint8Array, delayUs: number): void {
    let atUs = this.#world.queue.nowUs + Math.floor(delayUs);
    if (this.#world.conditions.inOrder) {
      atUs = Math.max(atUs, link.latestUs);
      link.latestUs = atUs;
    }
    this.#plan(atUs - this.#world.queue.nowUs, from, to, frame);
  }

  #plan(delayUs: number, from: number, to: number, frame: Uint8Array): void {
    this.#world.queue.after(delayUs, () => this.#open(from, to, frame));
  }

  #open(from: number, to: number, frame: Uint8Array): void {
    if (this.isCut(from, to)) return this.#world.coverage.reach('message dropped on a cut link');
    const opened = openFrame(frame, 0, expectation);
    if (opened.type === 'whole') {
      check(!this.#damagedFrames.has(frame), 'frame integrity', () => 'a damaged frame passed its checksum');
      return this.#world.deliver(from, to, opened.payload);
    }
    this.#world.coverage.reach('damaged frame rejected');
  }

  #damaged(random: Random, frame: Uint8Array): Uint8Array {
    const bytes = random.chance(0.2) ? frame.slice(0, random.integer(0, frame.length)) : frame.slice();
    if (bytes.length === frame.length) {
      const at = random.integer(0, bytes.length);
      bytes[at] = (bytes[at] ?? 0) ^ (1 << random.integer(0, 8));
    }
    this.#damagedFrames.add(bytes);
    return bytes;
  }
}

/** Decides at random whether a fault with these rates occurs. Consumes no random number if the list is empty. */
function happens(random: Random, rates: readonly number[]): boolean {
  return rates.length > 0 && random.chance(Math.max(...rates));
}
