/** Assembles a node. This is the only shipped code that puts engine, log and transport together. */
import {
  type EngineMessage,
  FingerprintBuilder,
  type Membership,
  type NodeId,
  SynodError,
} from '@synod/core';
import { parseFunctions, parseObject } from '@synod/core/toolkit';
import { ClusterNode } from './cluster-node.js';
import { type EngineChoice, withEngine } from './engines.js';
import { AddressBook } from './members/address-book.js';
import { startIntroductions } from './members/introductions.js';
import { answerJoin, joinCluster } from './members/joining.js';
import { type NodeEvent, type NodeOptions, parseNodeOptions, type TimedSettings } from './node-options.js';
import { PeerCalls } from './peer-calls.js';
import { closePlatform } from './platform.js';
import { EventStream, openReplicaHost, type Replica, type ReplicaHost } from './replica/index.js';
import { PeerProblems } from './waiting-report.js';

/**
 * The configured nodes are neither the founding nor the current members. The operator probably meant to change the
 * members by editing the list. Nothing was changed. Code `IDENTITY_MISMATCH`.
 */
export class PeersMismatchError extends SynodError {
  /** The configured nodes, as text. */
  readonly given: string;
  /** The founding members, and the current ones if they differ, as text. */
  readonly recorded: string;

  /** Creates the error from the two lists. */
  constructor(given: string, recorded: string) {
    super({
      code: 'IDENTITY_MISMATCH',
      message:
        `peers has the nodes ${given}, but the cluster was founded with ${recorded}: set peers to these nodes, and ` +
        'change members with node.members. To create another cluster, use an empty directory on each node',
    });
    this.given = given;
    this.recorded = recorded;
  }
}

/**
 * Opens a node. It resolves without waiting for other nodes, unless the node must join first. The node takes part as
 * soon as enough peers have connected; {@link ClusterNode.ready} tells when.
 *
 * @throws InvalidArgumentError when an option is wrong; IdentityMismatchError or {@link PeersMismatchError} when the
 * storage belongs to another node or cluster; the errors of the transport's start; and a SynodError with the code
 * `JOIN_FAILED` when the address in `join` does not answer within 15 seconds. The platform is closed in all these cases.
 *
 * @example
 * ```ts
 * const platform = await openSystemPlatform({ id: 'n1', cluster: 'orders', directory: 'data/n1', listen: { port: 7001 } });
 * const node = await openNode({ id: 'n1', machine, platform });
 * await node.retry(() => node.submit(command));
 * ```
 */
export async function openNode<Result>(options: NodeOptions<Result>): Promise<ClusterNode<Result>> {
  const platform = parseObject(parseObject(options, 'options').platform, 'platform');
  const storage = parseFunctions(platform.storage, 'platform.storage', ['close']);
  let opened: { close(): Promise<void> } | undefined;
  try {
    const settings = parseNodeOptions(options);
    const { id, onEvent } = options;
    const { clock, defer, scheduler, network } = platform;
    const events = new EventStream<NodeEvent['event']>(id, clock);
    if (onEvent !== undefined) events.subscribe(onEvent);
    const problems = new PeerProblems();
    platform.onEvent?.((event) => {
      problems.update(event);
      events.emit(undefined, event);
    });
    const addresses = new AddressBook(options, settings.engine);
    const { founders, hasJoined } = await findFounders(options, settings, addresses);
    const peers = new PeerCalls(platform, new FingerprintBuilder().text(listOf(founders)).digest());
    const host = await openReplicaHost({
      id,
      membershipIds: founders,
      storage,
      transport: peers.transport,
      clock,
      defer,
      scheduler,
      tickMs: settings.timing.tickMs,
      // Three or more founders admit each other wrongly only if all of them have lost their disks.
      admissionDelayMs: founders.length < 3 && founders.includes(id) ? (network?.probedWithinMs ?? 0) : 0,
      onEvent: ({ group, event }) => events.emit(group, event),
    });
    opened = host;
    const replica = openGroup(host, peers, founders, options, settings);
    const node = new ClusterNode({ options, settings, host, replica, peers, addresses, events, problems });
    opened = { close: () => node.stop() };
    network?.onJoin((request) => answerJoin(node, addresses, request, options.joinNeedsAdd === true));
    node.ended.addEventListener('abort', () => platform.certificates?.close());
    startIntroductions(node, addresses);
    // This node must run first, because the election of a leader, or the change of its address, may need its vote.
    if (options.join !== undefined && (!hasJoined || addresses.hasMoved))
      await joinCluster(options, settings.engine, addresses, node);
    // Nothing is saved earlier, so that a start with wrong options leaves no trace.
    host.admitted.then(
      () => addresses.startSaving(founders),
      () => undefined,
    );
    return node;
  } catch (error) {
    platform.certificates?.close();
    await (opened?.close() ?? closePlatform(platform));
    throw error;
  }
}

/** Returns the founding members, which a node that joins learns from the cluster, and whether its join is confirmed. */
async function findFounders<Result>(
  options: NodeOptions<Result>,
  { engine }: TimedSettings,
  addresses: AddressBook,
): Promise<{ readonly founders: readonly NodeId[]; readonly hasJoined: boolean }> {
  const { id, join, platform } = options;
  const { identity } = platform.storage.incarnations;
  const recorded = identity?.founders;
  const saved = platform.network?.savedMembers;
  if (join === undefined)
    return { founders: recorded ?? options.founders ?? saved?.founders ?? [id], hasJoined: true };
  // The host refuses the storage of another node or cluster. Such a node must not be added first.
  const { clusterId } = platform.transport;
  if (identity !== undefined && (identity.id !== id || (identity.clusterId ?? clusterId) !== clusterId))
    return { founders: identity.founders, hasJoined: true };
  // A founder with an address that it does not know may be in the directory of another cluster. If it simply started,
  // it could acknowledge writes as the leader of that cluster.
  const isSameCluster = !recorded?.includes(id) || saved?.members.some(({ address }) => address === join);
  // The members are saved only after the join was confirmed.
  if (recorded !== undefined && isSameCluster) return { founders: recorded, hasJoined: saved !== undefined };
  const { founders, waitsFor } = await joinCluster(options, engine, addresses);
  return { founders, hasJoined: waitsFor === undefined };
}

function openGroup<Result>(
  host: ReplicaHost,
  peers: PeerCalls,
  founders: readonly NodeId[],
  options: NodeOptions<Result>,
  settings: TimedSettings,
): Replica<Result> {
  const { timing, retainedEntries } = settings;
  const { electionTicks, heartbeatTicks } = timing;
  const { tuning } = options;
  return withEngine(settings.engine, (choice: EngineChoice<EngineMessage>) =>
    host.openGroup({
      stateMachine: options.machine,
      codec: tuning?.codec ?? choice.codec,
      createEngine: (start) => {
        const engine =
          tuning?.createEngine?.(start) ??
          choice.create({ ...start, electionTicks, heartbeatTicks, retainedEntries });
        // A node that joined later may list any nodes that it knows.
        if (options.founders !== undefined && founders.includes(host.id))
          checkPeers(options.founders, founders, engine.status().membership);
        return options.wrapEngine?.(engine, choice, start, { timing, peers }) ?? engine;
      },
      snapshotEveryEntries: settings.snapshotEntries,
      ...(tuning?.snapshotEveryBytes === undefined ? {} : { snapshotEveryBytes: tuning.snapshotEveryBytes }),
      limits: options.limits ?? {},
      skipCommands: settings.skipCommands,
    }),
  );
}

function checkPeers(
  configured: readonly NodeId[],
  founders: readonly NodeId[],
  { members }: Membership,
): void {
  const [given, founding, current] = [
    listOf(configured),
    listOf(founders),
    listOf(members.map(({ id }) => id)),
  ];
  if (given === founding || given === current) return;
  throw new PeersMismatchError(
    given,
    founding === current ? founding : `${founding} and now has the members ${current}`,
  );
}

function listOf(ids: readonly NodeId[]): string {
  return [...ids].sort().join(', ');
}
