/** Implements the directives: first those for the whole cluster, then those for one node. */
import { type EngineMessage, encodeUtf8, type Member, type Membership, type NodeId } from '@synod/core';
import { checkClaim } from './claims.js';
import { describeProgress, describeStatus, formatMembership } from './format.js';
import { filterOf, type Link, linksOf } from './network.js';
import type { ScenarioCluster } from './scenario-cluster.js';
import { ScenarioDisk } from './scenario-disk.js';
import type { ScenarioNode } from './scenario-node.js';
import { ScenarioError } from './script.js';

const timeoutTicksMax = 10_000;

type ClusterAction<Message extends EngineMessage> = (
  cluster: ScenarioCluster<Message>,
  words: readonly string[],
) => void;
type NodeAction<Message extends EngineMessage> = (
  node: ScenarioNode<Message>,
  words: readonly string[],
  cluster: ScenarioCluster<Message>,
) => void;

/** Executes directives. */
export class DirectiveRunner<Message extends EngineMessage> {
  readonly #cluster: ScenarioCluster<Message>;
  readonly #given = new Map<NodeId, ScenarioDisk>();

  constructor(cluster: ScenarioCluster<Message>) {
    this.#cluster = cluster;
  }

  /**
   * Executes one directive.
   *
   * @throws {@link ScenarioError} when the directive is invalid or a claim is false.
   */
  run(words: readonly string[]): void {
    const [verb = '', ...rest] = words;
    const cluster = this.#cluster;
    if (verb === 'quietly') return cluster.withoutOutput(() => this.run(rest));
    if (verb === 'given') return this.#give(rest);
    if (verb === 'cluster') return this.#found(rest);
    const action = clusterAction<Message>(verb);
    if (action !== undefined) return action(cluster, rest);
    const node = cluster.node(verb);
    const [nodeVerb = '', ...nodeRest] = rest;
    const ofNode = nodeAction<Message>(nodeVerb);
    if (ofNode === undefined) throw new ScenarioError(`"${nodeVerb}" is not a directive for a node`);
    if (!node.up && nodeVerb !== 'restart' && nodeVerb !== 'restore')
      throw new ScenarioError(`${node.id} is down`);
    ofNode(node, nodeRest, cluster);
  }

  /** `given n1 log=1,1,2 term=2 vote=n3 commit=1`: contents of a node's disk when the cluster starts. */
  #give([id = '', ...words]: readonly string[]): void {
    const { plain, options } = optionsOf(words);
    if (plain.length > 0) throw new ScenarioError(`"${plain.join(' ')}" is not a property of a disk`);
    const disk = new ScenarioDisk();
    const terms = (options.get('log') ?? '').split(',').filter((term) => term !== '');
    for (const [offset, term] of terms.entries()) {
      const data = encodeUtf8(`t${term}i${offset + 1}`);
      disk.entries.set(offset + 1, { index: offset + 1, term: Number(term), kind: 'command', data });
    }
    disk.hardState = this.#cluster.engine.encodeHardState({
      term: Number(options.get('term') ?? terms.at(-1) ?? 0),
      votedFor: options.get('vote'),
      commitIndex: Number(options.get('commit') ?? 0),
    });
    this.#given.set(id, disk);
  }

  /** `cluster n1 n2 n3 (n4) electionTicks=10`: voters, learners in parentheses, and options of the engine. */
  #found(words: readonly string[]): void {
    const { plain, options } = optionsOf(words);
    const { voters, learners } = membersOf(plain);
    this.#cluster.found(voters, learners, options, this.#given);
  }
}

function optionsOf(words: readonly string[]): {
  readonly plain: readonly string[];
  readonly options: ReadonlyMap<string, string>;
} {
  const plain: string[] = [];
  const options = new Map<string, string>();
  for (const word of words) {
    const at = word.indexOf('=');
    if (at < 0) plain.push(word);
    else options.set(word.slice(0, at), word.slice(at + 1));
  }
  return { plain, options };
}

function membersOf(words: readonly string[]): {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
} {
  const learners = words.filter((word) => /^\(.*\)$/.test(word)).map((word) => word.slice(1, -1));
  return { voters: words.filter((word) => !word.startsWith('(')), learners };
}

function clusterAction<Message extends EngineMessage>(verb: string): ClusterAction<Message> | undefined {
  switch (verb) {
    case 'elect':
      return elect;
    case 'join':
      return (cluster, words) => eachOf(words, (id) => cluster.join(id));
    case 'deliver':
      return deliver;
    case 'drop':
      return drop;
    case 'duplicate':
      return duplicate;
    case 'settle':
      return (cluster) => cluster.deliverAll();
    case 'tick':
      return (cluster, [times]) => repeat(times, () => cluster.tick());
    case 'run':
      return (cluster, [times]) =>
        repeat(times, () => {
          cluster.tick();
          cluster.deliverAll();
        });
    case 'cut':
      return (cluster, words) => cluster.network.cut(allLinks(words));
    case 'isolate':
      return (cluster, words) => cluster.network.cut(words.flatMap(linksOfNode));
    case 'heal':
      return (cluster) => cluster.network.heal();
    case 'hold':
      return (cluster, words) => cluster.network.hold(allLinks(words));
    case 'release':
      return (cluster) => cluster.network.release();
    case 'status':
      return (cluster, words) => eachOf(selected(cluster, words), (node) => printNode(cluster, node));
    case 'log':
      return (cluster, words) =>
        eachOf(selected(cluster, words), (node) => cluster.print(`${node.id} ${node.describeLog()}`));
    case 'members':
      return (cluster, words) =>
        eachOf(selected(cluster, words), (node) =>
          cluster.print(`${node.id} ${formatMembership(node.engine.status().membership)}`),
        );
    case 'network':
      return printNetwork;
    case 'claim':
      return checkClaim;
    default:
      return undefined;
  }
}

/**
 * Makes a node the leader without reporting the steps. If a voter follows another leader, the voter's election timeout
 * is forced to expire first, so that the voter accepts the candidate.
 */
function elect<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  [id]: readonly string[],
): void {
  const node = cluster.node(id);
  cluster.withoutOutput(() => {
    const before = new Set(cluster.network.inFlight);
    for (const voter of cluster.nodes.values()) {
      if (voter !== node && voter.up && voter.engine.status().role === 'follower' && hasLeader(voter))
        timeOut(voter);
    }
    cluster.network.forget((envelope) => !before.has(envelope));
    // The first attempts can fail because other nodes have a higher term, which the candidate learns from their
    // responses.
    for (let tries = 0; tries < 3 && node.engine.status().role !== 'leader'; tries++) {
      node.step({ type: 'campaign' });
      cluster.deliverAll();
    }
  });
  const { role, term } = node.engine.status();
  if (role !== 'leader') throw new ScenarioError(`${node.id} was not elected`);
  cluster.print(`${node.id} leads term ${term}`);
}

function hasLeader<Message extends EngineMessage>(node: ScenarioNode<Message>): boolean {
  return node.engine.status().leader !== undefined;
}

function eachOf<Item>(items: readonly Item[], action: (item: Item) => void): void {
  for (const item of items) action(item);
}

function repeat(times: string | undefined, action: () => void): void {
  for (let time = 0; time < Number(times ?? 1); time++) action();
}

function deliver<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  words: readonly string[],
): void {
  for (const envelope of cluster.network.take(filterOf(words))) cluster.deliver(envelope);
}

function drop<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  words: readonly string[],
): void {
  for (const envelope of cluster.network.take(filterOf(words))) {
    cluster.print(`${envelope.message.to} does not receive: ${envelope.message.from}  ${envelope.text}`);
    cluster.lose(envelope);
  }
}

function duplicate<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  words: readonly string[],
): void {
  for (const { message, text } of cluster.network.repeat(filterOf(words))) {
    cluster.print(`${message.from} -> ${message.to}  ${text}  (duplicate)`);
  }
}

function allLinks(words: readonly string[]): readonly Link[] {
  return words.flatMap((word) => {
    const links = linksOf(word);
    if (links.length === 0) throw new ScenarioError(`"${word}" is not a link: use n1->n2, n1--n2 or n1->*`);
    return links;
  });
}

function linksOfNode(id: NodeId): readonly Link[] {
  return [
    { from: id, to: '*' },
    { from: '*', to: id },
  ];
}

function selected<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  words: readonly string[],
): readonly ScenarioNode<Message>[] {
  return words.length === 0 ? [...cluster.nodes.values()] : words.map((id) => cluster.node(id));
}

function printNode<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  node: ScenarioNode<Message>,
): void {
  if (!node.up) return cluster.print(`${node.id} is down`);
  const status = node.engine.status();
  cluster.print(`${node.id} ${describeStatus(status)}`);
  for (const peer of status.peers) cluster.print(`${node.id} ${describeProgress(peer)}`);
}

function printNetwork<Message extends EngineMessage>(cluster: ScenarioCluster<Message>): void {
  if (cluster.network.inFlight.length === 0) cluster.print('there are no messages in flight');
  for (const { message, text } of cluster.network.inFlight) {
    const held = cluster.network.isHeld(message) ? '  (held back)' : '';
    cluster.print(`${message.from} -> ${message.to}  ${text}${held}`);
  }
}

function nodeAction<Message extends EngineMessage>(verb: string): NodeAction<Message> | undefined {
  switch (verb) {
    case 'campaign':
      return (node) => node.step({ type: 'campaign' });
    case 'forget':
      return (node) => node.step({ type: 'forgetLeader' });
    case 'ask-snapshot':
      return (node) => node.step({ type: 'requestSnapshot' });
    case 'tick':
      return (node, [times]) => repeat(times, () => node.step({ type: 'tick' }));
    case 'missed':
      return (node, [missed]) => node.step({ type: 'tick', missed: Number(missed) });
    case 'timeout':
      return timeOut;
    case 'propose':
      return propose;
    case 'read':
      return read;
    case 'change':
      return change;
    case 'transfer':
      return (node, [to]) => node.step({ type: 'transferLeadership', ...(to === undefined ? {} : { to }) });
    case 'retime':
      return (node, words) => {
        const { options } = optionsOf(words);
        const timing = Object.fromEntries([...options].map(([name, value]) => [name, Number(value)]));
        node.step({ type: 'retime', timing });
      };
    case 'unreachable':
      return (node, [peer = '']) => node.step({ type: 'peerUnreachable', peer });
    case 'snapshot':
      return (node) => node.takeSnapshot();
    case 'reports':
      return (node) => {
        node.slowReports = true;
      };
    case 'report':
      return (node) => node.deliverReports();
    case 'busy':
      return (node) => {
        node.busy = true;
      };
    case 'turn':
      return (node) => {
        node.busy = false;
        node.settle();
      };
    default:
      return environmentAction(verb);
  }
}

/** Directives for a node's disk, state machine and process. */
function environmentAction<Message extends EngineMessage>(verb: string): NodeAction<Message> | undefined {
  switch (verb) {
    case 'disk':
      return (node, [speed]) => {
        node.slowDisk = speed === 'slow';
        while (!node.slowDisk && node.unsaved.length > 0) node.saveOldest();
      };
    case 'save':
      return (node, [how]) => {
        do node.saveOldest();
        while (how === 'all' && node.unsaved.length > 0);
      };
    case 'machine':
      return (node, [speed]) => {
        node.slowMachine = speed === 'slow';
        if (!node.slowMachine) node.applyAll();
        node.settle();
      };
    case 'apply':
      return (node, [entries]) => {
        node.applyAll(entries === undefined ? undefined : Number(entries));
        node.settle();
      };
    case 'crash':
      return (node) => node.crash();
    case 'restart':
      return (node) => node.restart();
    case 'backup':
      return (node) => {
        node.backup = node.disk.copy();
      };
    case 'restore':
      return (node) => {
        if (node.backup === undefined) throw new ScenarioError(`${node.id} has no backup`);
        node.disk = node.backup.copy();
      };
    default:
      return undefined;
  }
}

/** Ticks a node until its election timeout expires and it campaigns. */
function timeOut<Message extends EngineMessage>(node: ScenarioNode<Message>): void {
  const before = node.campaigns;
  for (let ticks = 0; node.campaigns === before; ticks++) {
    if (ticks > timeoutTicksMax) throw new ScenarioError(`${node.id} does not campaign`);
    node.step({ type: 'tick' });
  }
}

/** Proposes one command per word; `100*x` is a command of 100 bytes. */
function propose<Message extends EngineMessage>(node: ScenarioNode<Message>, words: readonly string[]): void {
  const commands = words.map((word) => {
    const [, times, letter] = /^(\d+)\*(.)$/.exec(word) ?? [];
    const text =
      times === undefined || letter === undefined ? word.replaceAll('"', '') : letter.repeat(Number(times));
    return { proposal: node.nameProposal(text), data: encodeUtf8(text) };
  });
  node.step({ type: 'propose', commands });
}

function read<Message extends EngineMessage>(
  node: ScenarioNode<Message>,
  [context = '', mode]: readonly string[],
): void {
  node.nameRead(Number(context));
  node.step({
    type: 'read',
    context: Number(context),
    mode: mode === 'lease' || mode === 'quorum' ? mode : 'index',
  });
}

/**
 * `n1 change n1 n2 (n4) lagging at=3` lists the new members, with learners in parentheses. `lagging` admits voters that
 * have not caught up. `at=3` requires the current membership entry to be at index 3.
 */
function change<Message extends EngineMessage>(
  node: ScenarioNode<Message>,
  words: readonly string[],
  cluster: ScenarioCluster<Message>,
): void {
  const at = words.find((word) => word.startsWith('at='));
  const { voters, learners } = membersOf(words.filter((word) => word !== 'lagging' && word !== at));
  const target = membershipOf(cluster, node, voters, learners);
  const proposal = node.nameProposal('change');
  const admitLagging = words.includes('lagging');
  const condition = at === undefined ? {} : { ifMembershipIndex: Number(at.slice(3)) };
  node.step({ type: 'changeMembership', change: { target, admitLagging, ...condition }, proposal });
}

/**
 * Returns the new membership. Members keep their ordinals; the ordinal of a new member is its position among the nodes
 * of the scenario.
 */
function membershipOf<Message extends EngineMessage>(
  cluster: ScenarioCluster<Message>,
  node: ScenarioNode<Message>,
  voters: readonly NodeId[],
  learners: readonly NodeId[],
): Membership {
  const known = new Map(node.engine.status().membership.members.map(({ id, ordinal }) => [id, ordinal]));
  const order = [...cluster.nodes.keys()];
  const member = (id: NodeId, role: Member['role']): Member => ({
    id,
    ordinal: known.get(id) ?? order.indexOf(id) + 1,
    role,
  });
  const members = [
    ...voters.map((id) => member(id, 'voter')),
    ...learners.map((id) => member(id, 'learner')),
  ].sort((left, right) => left.ordinal - right.ordinal);
  return { members, outgoingVoters: [] };
}
