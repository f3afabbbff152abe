/**
 * The runs of handlers that must not be repeated. A leader can announce a run before it begins: to its peers, and in a
 * file that it reads after a restart. An announcement that was never withdrawn becomes a ban. Nothing is acknowledged or
 * synced, because each wait would make it more likely that a leader ends meanwhile for another reason.
 *
 * One announcement can cover a batch of runs, and then does not tell which of them crashed. So a leader whose predecessor
 * has just ended also writes each run to the file as it begins. After a crash, the restarted node bans that current run.
 */
import { constants, writeSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '@synod/core';
import type { ClusterNode } from '@synod/node';
import { warn } from '@synod/node/internal';
import { sleep } from '@synod/node/internal/tasks';
import { ownerOnly } from '@synod/storage-wal';

/** A call, or a firing of a timer, that has stopped a leader. */
export interface Ban {
  /** Absent after the first loss of a leader, which may be a coincidence. Such a ban refuses nothing. */
  readonly name?: string;
  readonly run: string;
  /** Digest of the input, if the run has crashed. New calls with that input are refused too. */
  readonly input?: number | undefined;
  /** For an announcement: its node, and for how many milliseconds a successor waits for that node's restart. */
  readonly awaited?: { readonly id: NodeId; readonly ms: number };
  readonly reason: string;
  /** Milliseconds since 1970. */
  readonly atMs: number;
}

/** What a node tells its peers, and the first line of its file. The second line is the current run, or empty. */
interface Report {
  readonly bans: readonly Ban[];
  readonly announced?: Ban | undefined;
  /** Time of day at which the connection to a leader was last lost. */
  readonly lostAtMs: number;
}

/** Times for which a ban is recent, and for which it is acute although its leader is back. In milliseconds. */
const recentMs = 10 * 60_000;
const acuteMs = 20_000;
/** Longest wait for the file, and the interval of the checks for a restart. In milliseconds. */
const saveMsMax = 250;
const checkMs = 50;
const bansMax = 64;
const method = 'bannedRuns';

/** The bans that one node knows. */
export class Bans {
  /** Oldest first. */
  all: readonly Ban[] = [];
  /** Resolves when the file has been read. Without the file, the peers still know the bans. */
  readonly loaded: Promise<void>;
  readonly timeOfDay: () => number;
  readonly #node: ClusterNode<unknown>;
  readonly #announcedByPeers = new Map<NodeId, Ban | undefined>();
  /** The former leaders that have not reported since they were replaced. */
  readonly #lost = new Set<NodeId>();
  /** The peers that have reported on their present connection. */
  readonly #present = new Set<NodeId>();
  #lostAtMs = 0;
  #leader: NodeId | undefined;
  #announced: Ban | undefined;
  #file: FileHandle | undefined;
  #saved: Promise<unknown> = Promise.resolve();
  /** Offset of the second line. It is `undefined` during a save: if the disk hangs, a synchronous write would block. */
  #currentRunOffset: number | undefined;

  constructor(node: ClusterNode<unknown>, timeOfDay: () => number) {
    this.#node = node;
    this.timeOfDay = timeOfDay;
    this.loaded = this.#load().catch(() => undefined);
    this.#tellPeers();
    node.peers.handle(method, (bytes, from) => {
      const { bans, announced, lostAtMs } = parseReport(bytes);
      this.#lostAtMs = Math.max(this.#lostAtMs, lostAtMs);
      this.#announcedByPeers.set(from, announced);
      this.#present.add(from);
      this.#lost.delete(from);
      this.add(bans);
      return new Uint8Array();
    });
    node.onEvent(({ event }) => {
      if (event.type === 'peerUp' || event.type === 'leaderChanged') this.#tellPeers();
      if (event.type === 'peerDown') this.#present.delete(event.peer);
      if (event.type === 'peerDown' && (event.peer === this.#leader || this.#lost.has(event.peer)))
        this.#lostAtMs = timeOfDay();
      if (event.type !== 'leaderChanged') return;
      if (this.#leader !== undefined && this.#leader !== node.id) this.#lost.add(this.#leader);
      this.#leader = event.leader;
      // On followers too, because the new leader may have been down during the announcement.
      for (const [id, ban] of this.#announcedByPeers)
        if (this.#leader && !this.#present.has(id)) this.add([ban]);
    });
  }

  /** Whether a former leader is down or hangs, perhaps because of a handler. */
  get isLeaderLost(): boolean {
    return this.#lost.size > 0 && this.#node.knownPeers().some(({ id }) => this.#lost.has(id));
  }

  /** Whether the current run must be written to the file: a leader was just lost, and this one may crash too. */
  get needsCurrentRun(): boolean {
    return this.#file !== undefined && this.isRecent({ atMs: this.#lostAtMs }, acuteMs);
  }

  /** Replaces or withdraws the announcement of this node. Resolves when that has left the process. */
  async announce(ban: Ban | undefined): Promise<void> {
    const { clock, defer } = this.#node.platform;
    const saved = new AbortController();
    this.#announced = ban;
    void this.#save().then(() => saved.abort());
    if (ban && this.#file) await sleep(clock, saveMsMax, saved.signal);
    this.#tellPeers();
    // The transport writes at the end of this turn.
    await new Promise<void>((resolve) => defer(() => defer(resolve)));
  }

  /** Writes the ban that applies if the process ends during the current run. `undefined` erases it. */
  writeCurrentRun(ban: Ban | undefined): void {
    try {
      if (this.#file && this.#currentRunOffset)
        writeSync(this.#file.fd, `${JSON.stringify(ban) ?? ''}\n`, this.#currentRunOffset);
    } catch {
      // The log reports a full or failing disk.
    }
  }

  /**
   * Bans what earlier leaders have announced and not withdrawn. Then waits for the restart of those that have ended:
   * with them the majority survives another crash, and their files may name the run that crashed.
   */
  async inherit(): Promise<void> {
    this.add([...this.#announcedByPeers.values()]);
    const { id, ended, platform } = this.#node;
    const isAway = ({ awaited, atMs }: Ban) =>
      awaited && awaited.id !== id && !this.#present.has(awaited.id) && this.isRecent({ atMs }, awaited.ms);
    while (!ended.aborted && this.all.some(isAway)) await sleep(platform.clock, checkMs, ended);
  }

  add(bans: readonly (Ban | undefined)[]): void {
    const known = this.all;
    const unknown = bans.flatMap((ban) => (ban && known.every(({ run }) => run !== ban.run) ? ban : []));
    this.all = [...unknown, ...known].sort((one, other) => one.atMs - other.atMs).slice(-bansMax);
    const added = unknown.filter((ban) => this.all.includes(ban));
    if (added.length === 0) return;
    for (const ban of added)
      if (ban.name !== undefined && this.isRecent(ban))
        warn(`${ban.name} ${ban.reason}. Its call fails, or its timer is postponed`);
    void this.#save();
    this.#tellPeers();
  }

  isRecent({ atMs }: Pick<Ban, 'atMs'>, withinMs = recentMs): boolean {
    return Math.abs(this.timeOfDay() - atMs) < withinMs;
  }

  /** Returns whether the cluster may not have recovered from a run, so that a similar one could cost the quorum. */
  isAcute(ban: Ban): boolean {
    const isAway = [...this.#announcedByPeers.values()].some((announced) => announced?.run === ban.run);
    return this.isRecent(ban, isAway ? recentMs : acuteMs);
  }

  /** Reads the file, and keeps it open until the node ends. */
  async #load(): Promise<void> {
    const { ended, platform } = this.#node;
    if (platform.directory === undefined) return;
    const path = join(platform.directory, 'handlers.json');
    const file = await open(path, constants.O_RDWR | constants.O_CREAT, ownerOnly.file);
    const close = () => void this.#saved.then(() => file.close()).catch(() => undefined);
    if (ended.aborted) return close();
    ended.addEventListener('abort', close);
    const { bans, announced } = parseReport(await file.readFile());
    this.#file = file;
    this.add([...bans, announced]);
  }

  #save(): Promise<unknown> {
    const write = async () => {
      this.#currentRunOffset = undefined;
      const written = await this.#file?.write(`${this.#report()}\n\n`, 0);
      this.#currentRunOffset = written && written.bytesWritten - 1;
    };
    this.#saved = this.#saved.then(write).catch(() => undefined);
    return this.#saved;
  }

  /** A report without the bans of the file would end the wait for this node too early. */
  #tellPeers(): void {
    void this.loaded.then(() => {
      for (const id of this.#node.platform.transport.connected())
        this.#node.peers.call(id, method, Buffer.from(this.#report())).catch(() => undefined);
    });
  }

  #report(): string {
    return JSON.stringify({ bans: this.all, announced: this.#announced, lostAtMs: this.#lostAtMs });
  }
}

/** Returns no bans if the file is new, or if a power failure has damaged it. */
function parseReport(bytes: Uint8Array): Report {
  try {
    const [first = '', currentRun] = Buffer.from(bytes).toString().split('\n', 2);
    const report: Report = JSON.parse(first);
    const bans = report.bans.concat(currentRun ? JSON.parse(currentRun) : []);
    return { ...report, bans: bans.filter(({ atMs }) => typeof atMs === 'number') };
  } catch {
    return { bans: [], lostAtMs: 0 };
  }
}
