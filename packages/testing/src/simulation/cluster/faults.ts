/** Injects the faults of a script into a cluster. */
import type { EngineEvent, NodeId } from '@synod/core';
import { Coverage } from '../coverage.js';
import type { Fault, PlainFault, ScriptStep, Target, Trigger, TriggeredFault } from '../scripts/script.js';
import { Operator } from './operator.js';
import type { SimulatedCluster } from './simulated-cluster.js';
import type { SimulatedNode } from './simulated-node.js';

/** A fault that is waiting for its trigger: an engine event, such as an election. */
interface ArmedFault {
  readonly fault: TriggeredFault;
  /** Number of times that its trigger occurred. */
  triggered: number;
  /** Number of times that it was injected. */
  injected: number;
}

const usualPace = { slowTurnUs: 0, slowSyncUs: 0, tickRate: 1 };

/** Injects the faults of a script at their times, and counts those that took effect. */
export class Faults {
  readonly #cluster: SimulatedCluster;
  /** Number of faults that took effect, by kind. */
  readonly injected = new Coverage();
  readonly #armed = new Set<ArmedFault>();
  readonly #operator: Operator;
  #isOver = false;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.#operator = new Operator(cluster);
    cluster.onEvent = (node, isLeader, event) => this.#onEvent(node, isLeader, event);
  }

  /** Schedules all steps. */
  plan(steps: readonly ScriptStep[]): void {
    for (const { atUs, fault } of steps) {
      this.#cluster.queue.after(atUs - this.#cluster.queue.nowUs, () => {
        if (fault.type === 'triggered') this.#arm(fault);
        else this.#injectAndCount(fault);
      });
    }
  }

  /** Injects the faults that an engine event triggers. */
  #onEvent(node: NodeId, isLeader: boolean, event: EngineEvent): void {
    if (this.#armed.size === 0 || this.#isOver) return;
    const trigger = triggerOf(event, isLeader);
    for (const armed of this.#armed) {
      const { when, each, times, afterUs, fault } = armed.fault;
      if (when !== trigger || ++armed.triggered % each !== 0) continue;
      if (++armed.injected >= times) this.#armed.delete(armed);
      // Inject the fault in a separate event, because the node is still processing its engine's output.
      this.#cluster.queue.after(afterUs, () => {
        if (this.#injectAndCount(withTarget(fault, node))) this.injected.reach('triggered');
      });
    }
  }

  #arm(fault: TriggeredFault): void {
    const armed = { fault, triggered: 0, injected: 0 };
    this.#armed.add(armed);
    this.#during(fault.forUs, () => this.#armed.delete(armed));
  }

  #injectAndCount(fault: PlainFault): boolean {
    if (this.#isOver || !this.#inject(fault)) return false;
    this.injected.reach(fault.type);
    return true;
  }

  /**
   * Ends all faults permanently. Stopped nodes are not restarted here. A node that has lost writes to a full disk can
   * recover only through a restart, so it is stopped now.
   */
  end(): void {
    this.#isOver = true;
    this.#operator.end();
    this.#cluster.links.heal();
    for (const node of this.#cluster.nodes) {
      node.pause.end();
      Object.assign(node, usualPace);
      node.store.nextSync = 'succeeds';
      if (node.store.hasLostWrites) node.stop('failed');
    }
  }

  #inject(fault: PlainFault): boolean {
    const { links } = this.#cluster;
    switch (fault.type) {
      case 'cut':
        return fault.from !== fault.to && this.#links([[fault.from, fault.to]], fault.forUs);
      case 'partition':
        return this.#partition(fault.side, undefined, fault.forUs);
      case 'bridge':
        return this.#partition(fault.side, fault.hub, fault.forUs);
      case 'chain':
        return this.#cutWhere((from, to) => Math.abs(from.position - to.position) > 1, fault.forUs);
      case 'flap':
        return this.#flap(fault);
      case 'clog': {
        const { from, to } = fault;
        return this.#during(fault.forUs, links.clog(this.#position(from), this.#position(to)));
      }
      case 'loss':
      case 'duplicate':
      case 'corrupt':
        return this.#during(fault.forUs, links.rate(fault.type, fault.chance));
      case 'echo':
        return this.#during(fault.forUs, links.echo(fault.chance, fault.lateUs));
      case 'delay':
        return this.#during(fault.forUs, links.rate('delay', fault.meanUs));
      case 'retime': {
        const { type: _, ...timing } = fault;
        this.#cluster.timing = timing;
        for (const node of this.#cluster.nodes) if (node.state === 'up') node.retime(timing);
        return true;
      }
      default:
        return this.#injectInto(fault);
    }
  }

  #injectInto(fault: Extract<Fault, { readonly node: unknown }>): boolean {
    const node = this.#cluster.nodeAt(fault.node);
    if (node?.state !== 'up') return false;
    if ('downUs' in fault) node.downUs = fault.downUs;
    switch (fault.type) {
      case 'crash':
        // With `whileSaving`, postpone the crash to the next sync if no write is pending. A crash during a sync tests
        // that the node does not acknowledge writes before they are durable.
        if (fault.whileSaving && node.store.saving === 0) node.store.nextSync = 'crashes';
        else node.stop('crashed');
        return true;
      case 'shutdown':
        node.shutDown();
        return true;
      case 'editOptions':
        return node.restartEdited(fault.edit);
      case 'failedSync':
        node.store.nextSync = 'fails';
        return true;
      case 'fullDisk':
        node.store.nextSync = 'disk full';
        return true;
      case 'bitRot':
        return false;
      case 'pause':
        node.pause.begin(fault.forUs);
        return true;
      case 'slowNode':
        return this.#setPace(node, 'slowTurnUs', fault.turnUs, fault.forUs);
      case 'slowDisk':
        return this.#setPace(node, 'slowSyncUs', fault.syncUs, fault.forUs);
      case 'drift':
        return this.#setPace(node, 'tickRate', fault.rate, fault.forUs);
      case 'clockJump':
        return this.#jumpClock(node, fault.ticks);
      case 'isolate':
        return this.#isolate(node, fault.direction, fault.forUs);
      case 'wipe':
        return this.#wipe(node);
      case 'campaign':
      case 'forgetLeader':
      case 'requestSnapshot':
        if (node.isResponsive) node.step({ type: fault.type });
        return true;
      case 'transfer':
        if (node.isResponsive) node.step({ type: 'transferLeadership', ...(fault.to && { to: fault.to }) });
        return true;
      case 'changeMembers':
        return this.#operator.change(node, fault.plan);
      case 'replace':
        if (node.id === fault.by || !this.#wipe(node)) return false;
        this.#operator.replace(node.id, fault.by);
        return true;
      case 'snapshot':
        node.takeSnapshot();
        return true;
    }
  }

  /**
   * Moves the clock of a node forward. In runs with bounded clock drift, the engine gets a single tick that says how
   * many ticks it missed, as after a suspension of the machine. In other runs, it gets a burst of ordinary ticks.
   */
  #jumpClock(node: SimulatedNode, ticks: number): boolean {
    if (!node.isResponsive) return false;
    if (this.#cluster.conditions.clockDriftMax !== undefined) {
      node.missedTicks += ticks;
      node.catchUp();
    } else for (let tick = 0; tick < ticks; tick++) node.tick();
    return true;
  }

  /**
   * Deletes the disk of a node. The peers then refuse the node, so it never rejoins. The fault is skipped if it could
   * leave the cluster without a quorum of intact disks.
   */
  #wipe(node: SimulatedNode): boolean {
    if (!this.#cluster.hasQuorum((other) => other !== node && other.isIntact)) return false;
    node.stop('crashed');
    node.state = 'lost';
    this.#cluster.ledger.lost(node.id);
    this.#cluster.coverage.reach('disk wiped');
    return true;
  }

  #isolate(node: SimulatedNode, direction: 'both' | 'in' | 'out', forUs: number): boolean {
    const isCut = (from: SimulatedNode, to: SimulatedNode) =>
      from !== to && ((from === node && direction !== 'in') || (to === node && direction !== 'out'));
    return this.#cutWhere(isCut, forUs);
  }

  #setPace(node: SimulatedNode, name: keyof typeof usualPace, value: number, forUs: number): boolean {
    node[name] = value;
    return this.#during(forUs, () => Object.assign(node, { [name]: usualPace[name] }));
  }

  #flap(fault: Extract<Fault, { type: 'flap' }>): boolean {
    const { queue } = this.#cluster;
    const untilUs = queue.nowUs + fault.forUs;
    const again = () => {
      if (this.#isOver || queue.nowUs >= untilUs) return;
      this.#links([[fault.from, fault.to]], fault.periodUs);
      queue.after(2 * fault.periodUs, again);
    };
    again();
    return true;
  }

  /** Cuts the links between two sides. A hub keeps its links to both sides. */
  #partition(side: readonly NodeId[], hub: NodeId | undefined, forUs: number): boolean {
    const isCut = ({ id: from }: SimulatedNode, { id: to }: SimulatedNode) =>
      from !== hub && to !== hub && side.includes(from) !== side.includes(to);
    return this.#cutWhere(isCut, forUs);
  }

  #cutWhere(isCut: (from: SimulatedNode, to: SimulatedNode) => boolean, forUs: number): boolean {
    const { nodes } = this.#cluster;
    const links = nodes.flatMap((from) =>
      nodes.filter((to) => isCut(from, to)).map((to) => [from.id, to.id] as const),
    );
    return this.#links(links, forUs);
  }

  #links(links: readonly (readonly [NodeId, NodeId])[], forUs: number): boolean {
    for (const [from, to] of links) {
      this.#during(forUs, this.#cluster.links.cut(this.#position(from), this.#position(to)));
    }
    return links.length > 0;
  }

  #during(forUs: number, end: () => void): true {
    this.#cluster.queue.after(forUs, () => {
      if (!this.#isOver) end();
    });
    return true;
  }

  #position(id: NodeId): number {
    return this.#cluster.nodes.find((node) => node.id === id)?.position ?? 0;
  }
}

/** Replaces the placeholder `'it'` in a fault with the id of the node that triggered the fault. */
function withTarget(fault: PlainFault, it: NodeId): PlainFault {
  const resolved = (target: Target) => (target === 'it' ? it : target);
  if (fault.type === 'changeMembers') {
    const { voters, learners, leave } = fault.plan;
    const named = {
      voters: voters.map(resolved),
      learners: learners.map(resolved),
      leave: leave.map(resolved),
    };
    return { ...fault, node: resolved(fault.node), plan: { ...fault.plan, ...named } };
  }
  if ('node' in fault) return { ...fault, node: resolved(fault.node) };
  if ('side' in fault) return { ...fault, side: fault.side.map(resolved) };
  return 'from' in fault ? { ...fault, from: resolved(fault.from), to: resolved(fault.to) } : fault;
}

/**
 * Returns the trigger that an event matches, if any. Triggers aim faults at short windows, such as the milliseconds
 * after an election, which faults at random times hit only once in a thousand seeds.
 */
function triggerOf(event: EngineEvent, isLeader: boolean): Trigger | undefined {
  switch (event.type) {
    case 'roleChanged':
      return event.to === 'leader' ? 'leads' : undefined;
    case 'entriesAppended':
      return isLeader ? 'proposes' : 'appends';
    case 'commitAdvanced':
      return 'commits';
    case 'campaignStarted':
      return event.preVote ? 'canvasses' : 'campaigns';
    case 'voteAnswered':
      return event.granted && !event.preVote ? 'votes' : undefined;
    case 'logTruncated':
      return 'truncates';
    case 'snapshotInstalled':
      return 'installs';
    case 'membershipChanged':
      return 'changesMembers';
    case 'logDiscarded':
      return 'discards';
    default:
      return undefined;
  }
}
