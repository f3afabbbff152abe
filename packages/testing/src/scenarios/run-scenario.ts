/**
 * Runs a scenario (a test script) with a real engine. Each command of the script, called a directive, acts on the whole
 * cluster, acts on one node, or checks a claim (an assertion).
 */

import {
  type EngineMessage,
  encodeUtf8,
  type Membership,
  type NodeId,
  type RecoveredState,
  votersOf,
} from '@synod/core';
import { describeThrown, parseObject, parseString } from '@synod/core/toolkit';
import {
  describeProgress,
  describeStatus,
  formatEntry,
  formatMembership,
  formatPosition,
} from '../format.js';
import { DiskModel } from '../stepped/disk-model.js';
import { covers, type Link, membersOf } from '../stepped/stepped-cluster.js';
import { linksOf } from './message-filter.js';
import { type ScenarioEngine, type ScenarioNode, ScenarioRun } from './scenario-run.js';
import { parseScenario, ScenarioError, writeScenario } from './script.js';

type Words = readonly string[];

const timeoutTicksMax = 10_000;

/**
 * Runs a scenario.
 *
 * @param text - The scenario file.
 * @returns The file with the actual results: equal to `text` when nothing has changed.
 * @throws {@link ScenarioError} when a directive is invalid, a claim is false, or safety is violated. The message
 * contains the line and the last output.
 *
 * @example
 * ```ts
 * runScenario(text, raftScenarioEngine) === text; // true if all results are as expected
 * ```
 */
export function runScenario<Message extends EngineMessage>(
  text: string,
  engine: ScenarioEngine<Message>,
): string {
  parseString(text, 'text');
  parseObject(engine, 'engine');
  const run = new ScenarioRun(engine);
  return writeScenario(parseScenario(text), (directive) => {
    try {
      execute(run, directive.words);
    } catch (error) {
      const output = run.takeLines().slice(-10).join('\n  ');
      const reason = describeThrown(error);
      throw new ScenarioError(`line ${directive.line}: ${directive.text}: ${reason}\n  ${output}`);
    }
    return run.takeLines();
  });
}

/** Executes one directive. */
function execute(run: ScenarioRun, [verb = '', ...words]: Words): void {
  switch (verb) {
    case 'quietly':
      return run.withoutOutput(() => execute(run, words));
    case 'given':
      return give(run, words);
    case 'cluster':
      return found(run, words);
    case 'join':
      return eachOf(words, (id) => join(run, id));
    case 'elect':
      return elect(run, run.node(words[0]));
    case 'deliver':
      return eachOf(run.take(run.select(words)), (message) => run.deliver(message));
    case 'drop':
      return eachOf(run.take(run.select(words)), (message) => run.drop(message));
    case 'duplicate':
      return eachOf(run.select(words), (message) => {
        run.cluster.network.push({ ...message });
        run.printSent(message, 'duplicate');
      });
    case 'settle':
      return run.deliverAll();
    case 'tick':
    case 'run':
      return repeat(words[0], () => {
        for (const node of run.cluster.nodes.values()) node.step({ type: 'tick' });
        if (verb === 'run') run.deliverAll();
      });
    case 'cut':
      return eachOf(allLinks(words), ({ from, to }) => run.cluster.cut(from, to));
    case 'isolate':
      return eachOf(words, (id) => run.cluster.isolate(id));
    case 'heal':
      return run.cluster.heal();
    case 'hold':
      run.held.push(...allLinks(words));
      return;
    case 'release':
      run.held = [];
      return;
    case 'status':
      return eachOf(selected(run, words), (node) => printStatus(run, node));
    case 'log':
      return eachOf(selected(run, words), (node) => run.print(`${node.id} ${describeLog(node)}`));
    case 'members':
      return eachOf(selected(run, words), ({ id, engine }) =>
        run.print(`${id} ${formatMembership(engine.status().membership)}`),
      );
    case 'network':
      return printNetwork(run);
    case 'claim':
      return checkClaim(run, words);
    default:
      return executeOnNode(run, run.node(verb), words);
  }
}

function eachOf<Item>(items: readonly Item[], action: (item: Item) => void): void {
  for (const item of items) action(item);
}

function repeat(times: string | undefined, action: () => void): void {
  for (let time = 0; time < Number(times ?? 1); time++) action();
}

/** `given n1 log=1,1,2 term=2 vote=n3 commit=1`: contents of a node's disk when the cluster starts. */
function give(run: ScenarioRun, [id = '', ...words]: Words): void {
  const { plain, options } = optionsOf(words);
  if (plain.length > 0) throw new ScenarioError(`"${plain.join(' ')}" is not a property of a disk`);
  const disk = new DiskModel();
  const terms = (options.get('log') ?? '').split(',').filter((term) => term !== '');
  for (const [offset, term] of terms.entries()) {
    const data = encodeUtf8(`t${term}i${offset + 1}`);
    disk.entries.set(offset + 1, { index: offset + 1, term: Number(term), kind: 'command', data });
  }
  disk.hardState = run.engine
    .encodeHardState({
      term: Number(options.get('term') ?? terms.at(-1) ?? 0),
      votedFor: options.get('vote'),
      commitIndex: Number(options.get('commit') ?? 0),
    })
    .slice();
  run.given[id] = disk;
}

/** `cluster n1 n2 n3 (n4) electionTicks=10`: voters, learners in parentheses, and options of the engine. */
function found(run: ScenarioRun, words: Words): void {
  const { plain, options } = optionsOf(words);
  const voters = plain.filter((word) => !word.startsWith('('));
  const learners = plain.filter((word) => /^\(.*\)$/.test(word)).map((word) => word.slice(1, -1));
  run.found(voters, learners, options);
}

function optionsOf(words: Words): { readonly plain: Words; readonly options: ReadonlyMap<string, string> } {
  const plain: string[] = [];
  const options = new Map<string, string>();
  for (const word of words) {
    const at = word.indexOf('=');
    if (at < 0) plain.push(word);
    else options.set(word.slice(0, at), word.slice(at + 1));
  }
  return { plain, options };
}

function join(run: ScenarioRun, id: NodeId): void {
  if (run.cluster.nodes.has(id)) throw new ScenarioError(`${id} already exists`);
  run.withoutOutput(() => run.cluster.add(id));
}

/**
 * Makes a node the leader without reporting the steps. If a voter follows another leader, the voter's election timeout
 * is forced to expire first, so that the voter accepts the candidate.
 */
function elect(run: ScenarioRun, node: ScenarioNode): void {
  const { cluster } = run;
  run.withoutOutput(() => {
    const before = [...cluster.network];
    for (const voter of cluster.nodes.values()) {
      const { role, leader } = voter.engine.status();
      if (voter !== node && voter.up && role === 'follower' && leader !== undefined) timeOut(voter);
    }
    cluster.network = before;
    // The first attempts can fail because other nodes have a higher term, which the candidate learns from their
    // responses.
    for (let tries = 0; tries < 3 && node.role !== 'leader'; tries++) {
      node.step({ type: 'campaign' });
      run.deliverAll();
    }
  });
  if (node.role !== 'leader') throw new ScenarioError(`${node.id} was not elected`);
  run.print(`${node.id} leads term ${node.term}`);
}

function allLinks(words: Words): readonly Link[] {
  return words.flatMap((word) => {
    const links = linksOf(word);
    if (links.length === 0) throw new ScenarioError(`"${word}" is not a link: use n1->n2, n1--n2 or n1->*`);
    return links;
  });
}

function selected(run: ScenarioRun, words: Words): readonly ScenarioNode[] {
  return words.length === 0 ? [...run.cluster.nodes.values()] : words.map((id) => run.node(id));
}

function printStatus(run: ScenarioRun, node: ScenarioNode): void {
  if (!node.up) return run.print(`${node.id} is down`);
  const status = node.engine.status();
  run.print(`${node.id} ${describeStatus(status)}`);
  for (const peer of status.peers) run.print(`${node.id} ${describeProgress(peer)}`);
}

function describeLog(node: ScenarioNode): string {
  const { discarded, entries } = logOf(node);
  const start = discarded.index === 0 ? [] : [`(through ${formatPosition(discarded)} discarded)`];
  const texts = entries.map((entry) => {
    const durable = node.disk.entries.get(entry.index)?.term === entry.term;
    return durable ? formatEntry(entry) : `${formatEntry(entry)} (being saved)`;
  });
  return [...start, ...texts].join(', ') || 'empty';
}

/** Returns the log on a node's disk, including the saves in progress. */
function logOf({ disk, up, unsaved }: ScenarioNode): RecoveredState {
  const after = disk.copy();
  if (up) for (const write of unsaved) after.apply(write);
  return after.recover();
}

function printNetwork(run: ScenarioRun): void {
  const { network } = run.cluster;
  if (network.length === 0) run.print('there are no messages in flight');
  for (const message of network) run.printSent(message, covers(run.held, message) ? 'held back' : undefined);
}

/** Executes a directive that passes an input to a node's engine. */
function executeOnNode(run: ScenarioRun, node: ScenarioNode, [verb = '', ...words]: Words): void {
  if (!node.up && verb !== 'restart' && verb !== 'restore') throw new ScenarioError(`${node.id} is down`);
  const [word] = words;
  switch (verb) {
    case 'campaign':
      return node.step({ type: 'campaign' });
    case 'forget':
      return node.step({ type: 'forgetLeader' });
    case 'ask-snapshot':
      return node.step({ type: 'requestSnapshot' });
    case 'tick':
      return repeat(word, () => node.step({ type: 'tick' }));
    case 'missed':
      return node.step({ type: 'tick', missed: Number(word) });
    case 'timeout':
      return timeOut(node);
    case 'propose':
      return propose(run, node, words);
    case 'read':
      return read(run, node, words);
    case 'change':
      return change(run, node, words);
    case 'transfer':
      return node.step({ type: 'transferLeadership', ...(word === undefined ? {} : { to: word }) });
    case 'retime': {
      const { options } = optionsOf(words);
      const timing = Object.fromEntries([...options].map(([name, value]) => [name, Number(value)]));
      return node.step({ type: 'retime', timing });
    }
    case 'unreachable':
      return node.step({ type: 'peerUnreachable', peer: word ?? '' });
    default:
      return executeAroundEngine(run, node, verb, word);
  }
}

/** Executes a directive for a node's disk, state machine or process. */
function executeAroundEngine(run: ScenarioRun, node: ScenarioNode, verb: string, word?: string): void {
  switch (verb) {
    case 'snapshot': {
      const { id, machine } = node;
      const members = formatMembership(machine.membership);
      run.print(`${id} stores a snapshot at ${formatPosition(machine)}, members ${members}`);
      return node.snapshot();
    }
    case 'reports':
      node.autoReport = false;
      return;
    case 'report':
      return node.releaseReports();
    case 'busy':
    case 'turn':
      node.autoExecute = verb === 'turn';
      return node.executeEffects();
    case 'disk':
      node.autoSave = word !== 'slow';
      if (node.autoSave) run.cluster.save(node.id);
      return;
    case 'save':
      if (node.unsaved.length === 0) throw new ScenarioError(`${node.id} has nothing to save`);
      return word === 'all' ? run.cluster.save(node.id) : node.saveOldest();
    case 'machine':
      node.autoApply = word !== 'slow';
      if (node.autoApply) node.apply();
      return;
    case 'apply':
      return node.apply(word === undefined ? undefined : Number(word));
    case 'crash':
      node.up = false;
      return;
    case 'restart':
      return node.restart();
    case 'backup':
      run.backups.set(node.id, node.disk.copy());
      return;
    case 'restore': {
      const backup = run.backups.get(node.id);
      if (backup === undefined) throw new ScenarioError(`${node.id} has no backup`);
      node.disk = backup.copy();
      return;
    }
    default:
      throw new ScenarioError(`"${verb}" is not a directive for a node`);
  }
}

/** Ticks a node until its election timeout expires and it campaigns. */
function timeOut(node: ScenarioNode): void {
  node.events = [];
  for (let ticks = 0; !node.events.some(({ type }) => type === 'campaignStarted'); ticks++) {
    if (ticks > timeoutTicksMax) throw new ScenarioError(`${node.id} does not campaign`);
    node.step({ type: 'tick' });
  }
}

/** Proposes one command per word; `100*x` is a command of 100 bytes. */
function propose(run: ScenarioRun, node: ScenarioNode, words: Words): void {
  const commands = words.map((word) => {
    const [, times, letter] = /^(\d+)\*(.)$/.exec(word) ?? [];
    const text =
      times === undefined || letter === undefined ? word.replaceAll('"', '') : letter.repeat(Number(times));
    return { proposal: run.nameProposal(node, text), data: encodeUtf8(text) };
  });
  node.step({ type: 'propose', commands });
}

function read(run: ScenarioRun, node: ScenarioNode, [word = '', mode]: Words): void {
  const context = Number(word);
  run.outcomes.set(`${node.id} read.${context}`, 'waiting');
  node.step({ type: 'read', context, mode: mode === 'lease' || mode === 'quorum' ? mode : 'index' });
}

/**
 * `n1 change n1 n2 (n4) lagging at=3` lists the new members, with learners in parentheses. `lagging` admits voters that
 * have not caught up. `at=3` requires the current membership entry to be at index 3.
 */
function change(run: ScenarioRun, node: ScenarioNode, words: Words): void {
  const at = words.find((word) => word.startsWith('at='));
  const list = words.filter((word) => word !== 'lagging' && word !== at).join(' ');
  const target = membershipOf(run, node, list);
  const proposal = run.nameProposal(node, 'change');
  const admitLagging = words.includes('lagging');
  const condition = at === undefined ? {} : { ifMembershipIndex: Number(at.slice(3)) };
  node.step({ type: 'changeMembership', change: { target, admitLagging, ...condition }, proposal });
}

/**
 * Returns the membership that `list` describes. Existing members keep their ordinals (member numbers). The ordinal of a
 * new member is its position among the nodes of the scenario.
 */
function membershipOf(run: ScenarioRun, node: ScenarioNode, list: string): Membership {
  const known = new Map(node.engine.status().membership.members.map(({ id, ordinal }) => [id, ordinal]));
  const order = [...run.cluster.nodes.keys()];
  const members = (list === '' ? [] : membersOf(list).members)
    .map(({ id, role }) => ({ id, ordinal: known.get(id) ?? order.indexOf(id) + 1, role }))
    .sort((left, right) => left.ordinal - right.ordinal);
  return { members, outgoingVoters: [] };
}

/**
 * Checks a claim. A claim states what a scenario demonstrates. Unlike the expected output, it is never regenerated.
 * `claim n1 role=leader log=1,1,2 x=applied` is about one node, and `claim leaders=n1` is about the whole cluster.
 */
function checkClaim(run: ScenarioRun, words: Words): void {
  const [first = '', ...rest] = words;
  const node = first.includes('=') ? undefined : run.node(first);
  for (const word of node === undefined ? words : rest) {
    const [key = '', wanted = ''] = word.split('=');
    const actual = node === undefined ? valueForCluster(run, key) : valueForNode(run, node, key);
    if (actual !== wanted) {
      throw new ScenarioError(
        `claim: ${node?.id ?? 'all'} ${key} is ${actual || 'empty'}, not ${wanted || 'empty'}`,
      );
    }
  }
}

function valueForCluster({ cluster }: ScenarioRun, key: string): string {
  if (key === 'leaders') return cluster.leaders().join(',');
  if (key === 'network') return `${cluster.network.length}`;
  throw new ScenarioError(`${key} cannot be claimed for all nodes: use leaders or network`);
}

function valueForNode(run: ScenarioRun, node: ScenarioNode, key: string): string {
  const status = node.engine.status();
  const fields = new Map<string, unknown>([
    ['role', status.role],
    ['term', status.term],
    ['leader', status.leader ?? 'none'],
    ['commit', status.commitIndex],
    ['last', status.lastIndex],
    ['first', status.firstIndex],
    ['durable', status.durableIndex],
    // The terms of the entries, as the figures of the Raft paper show them.
    ['log', logOf(node).entries.map(({ term }) => term)],
    ['applied', run.commandsOf(node)],
    ['voters', votersOf(status.membership)],
  ]);
  const progress = status.peers.find((peer) => peer.id === key)?.state;
  return String(fields.get(key) ?? progress ?? run.outcomes.get(`${node.id} ${key}`) ?? 'unknown');
}
