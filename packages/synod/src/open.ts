/** Opens a node that uses the real disk and network. */

import { randomUUID } from 'node:crypto';
import {
  type EngineKind,
  InvalidArgumentError,
  type Membership,
  type NodeId,
  type NodeIdentity,
  type PeerAddress,
  SynodError,
} from '@synod/core';
import { parseFunction, parseKnown, parseNodeId, parseObject } from '@synod/core/internal';
import { type HostEventListener, systemClock, systemDefer } from '@synod/replica';
import { openWalDirectory, type WalStorage } from '@synod/storage-wal';
import {
  createWebSocketTransport,
  type HttpHandler,
  type TransportTls,
  type WebSocketTransport,
} from '@synod/transport-ws';
import type { ServeOptions } from './clients/client-server.js';
import { type Machine, parseMachine } from './machine/machine.js';
import { JoinRequests, joinCluster } from './node/join-request.js';
import { MachineNode } from './node/machine-node.js';
import type { Node } from './node/node.js';
import { NodeWarnings } from './node/node-warnings.js';
import { AddressFile, type JoinedMembers, type KnownMembers, PeerAddresses } from './node/peer-addresses.js';
import { parseAddress, parseEngine } from './options.js';

/** Options of {@link open}. */
export interface OpenOptions<State, Commands, Views = unknown> {
  /** The state machine. All nodes must run the same one. */
  readonly machine: Machine<State, Commands, Views>;
  /** Id of this node. A node that replaces a lost one needs a new id. */
  readonly id: NodeId;
  /** Directory for the data of this node. It is created if it does not exist. */
  readonly directory: string;
  /**
   * Addresses of the founding members of the cluster, including this node, such as `{ n1: 'ws://10.0.0.1:7000' }`. All
   * of them must be running at the first start. After that, a majority is enough. Default: this node alone. Not needed
   * with `join`.
   */
  readonly peers?: Readonly<Record<NodeId, string>>;
  /**
   * Address of any member of a running cluster, such as `ws://10.0.0.1:7000`. At its first start, this node asks that
   * member for the member list, and is added as a learner. Later starts use the stored addresses.
   */
  readonly join?: string;
  /**
   * Address under which the other nodes reach this one. Required with `join`. Default: this node's address in `peers`,
   * or the address from the previous start.
   */
  readonly address?: string;
  /** Address to listen on. Default: the host and port of `address`. */
  readonly listen?: { readonly host: string; readonly port: number };
  /** Name of the cluster. Nodes of other clusters are refused. Default `synod`. */
  readonly cluster?: string;
  /** Consensus protocol, which cannot be changed later. Default `raft`. */
  readonly engine?: EngineKind;
  /** Secret that all nodes of the cluster know, with at least 16 characters. Default: none, and any node can connect. */
  readonly token?: string;
  /** Certificates for encrypted connections; the addresses then begin with `wss://`. Default: none. */
  readonly tls?: TransportTls;
  /**
   * Offers commands and views to web pages and other clients, which use `connect` from `synod/client`. Default: none.
   */
  readonly serve?: ServeOptions<Commands, Views>;
  /** Receives the events of the node, for logs and metrics. */
  readonly onEvent?: HostEventListener;
}

const optionNames: readonly (keyof OpenOptions<unknown, unknown>)[] = [
  'machine',
  'id',
  'directory',
  'peers',
  'join',
  'address',
  'listen',
  'cluster',
  'engine',
  'token',
  'tls',
  'serve',
  'onEvent',
];

/** Time for which a node tries to reach the member named in the option `join`, in milliseconds. */
const joinMs = 15_000;
/** Time in which a member must add a node that joins, in milliseconds. */
const addMs = 3000;

/**
 * Opens a node of a cluster. The node becomes active as soon as it has connected to enough peers; calls wait until
 * then.
 *
 * @param options - Machine, id, directory and addresses.
 * @throws InvalidArgumentError when an option is wrong, TransportListenError when the port is in use,
 * StorageLockedError when another process uses the directory, IdentityMismatchError when the directory belongs to
 * another node or cluster, and a SynodError with the code `JOIN_FAILED` when the address in `join` does not answer
 * within 15 seconds.
 *
 * @example The founding members of a cluster.
 * ```ts
 * const node = await open({
 *   machine: locks,
 *   id: 'n1',
 *   directory: 'data/n1',
 *   peers: { n1: 'ws://10.0.0.1:7000', n2: 'ws://10.0.0.2:7000', n3: 'ws://10.0.0.3:7000' },
 * });
 * const lock = await node.commands.acquire({ name: 'db', owner: 'me' });
 * ```
 *
 * @example A node that joins later.
 * ```ts
 * const address = 'ws://10.0.0.4:7000';
 * const node = await open({ machine: locks, id: 'n4', directory: 'data/n4', address, join: 'ws://10.0.0.1:7000' });
 * await node.members.replace('n3', 'n4');
 * ```
 */
export async function open<State, Commands, Views>(
  options: OpenOptions<State, Commands, Views>,
): Promise<Node<State, Commands>> {
  const { machine, directory, onEvent } = parseKnown(options, 'options', optionNames);
  parseMachine(machine);
  if (typeof directory !== 'string' || directory === '')
    throw new InvalidArgumentError("directory is missing: set it to this node's data directory");
  const file = new AddressFile(directory);
  const known = await file.read();
  const settings = parseOptions(options, known);
  const { id, engine } = settings;
  const warnings = new NodeWarnings(id);
  let requests: JoinRequests | undefined;
  const transport = createTransport(options, settings, warnings, (request, response, certificateNames) => {
    if (requests === undefined) response.writeHead(503, { Connection: 'close' }).end();
    else void requests.answer(request, response, certificateNames);
  });
  const users = {
    connect: (peers: readonly PeerAddress[]) => transport.updatePeers(peers),
    save: (members: KnownMembers) => file.save(members),
  };
  const addresses = new PeerAddresses(id, settings.addresses, users, systemClock);
  const storage = await openWalDirectory(directory);
  let node: MachineNode<State, Commands> | undefined;
  try {
    const { identity } = storage.incarnations;
    if (known !== undefined) addresses.receive(known);
    const founders = identity?.founders ?? (await foundersOf(settings, storage, addresses));
    if (identity === undefined) await file.enable();
    node = new MachineNode({
      id,
      machine,
      founders,
      engine,
      storage,
      transport,
      clock: systemClock,
      defer: systemDefer,
      timeOfDay: Date.now,
      token: randomUUID(),
      isChecked: process.env.NODE_ENV !== 'production',
      addresses,
      onEvent: (event) => {
        warnings.hostEvent(event);
        return onEvent?.(event);
      },
    });
    await node.open();
    warnings.follow(node);
    checkPeers(options.peers, identity, node.membership, directory);
    if (identity !== undefined) await file.enable();
    const { members } = node;
    requests = new JoinRequests({
      cluster: settings.cluster,
      engine,
      token: options.token,
      known: (peer) => storage.incarnations.known(peer),
      add: (peer, address) => members.join(peer, address, addMs),
    });
    if (identity !== undefined && settings.join !== undefined && addresses.hasMoved)
      addresses.receive(await join(settings, storage));
    if (options.serve !== undefined) await node.serve(options.serve);
    return node;
  } catch (error) {
    if (node !== undefined) await node.stop();
    else await Promise.all([transport.close(), storage.close()]);
    throw error;
  }
}

/** The options after they were checked. */
interface Settings {
  readonly id: NodeId;
  readonly engine: EngineKind;
  readonly cluster: string;
  /** Known addresses, including this node's own. */
  readonly addresses: Readonly<Record<NodeId, string>>;
  /** Address of a member of the cluster. */
  readonly join: string | undefined;
  readonly security: { readonly token: string | undefined; readonly tls: TransportTls | undefined };
}

/** The options that do not depend on the machine. */
type NodeOptions = Omit<OpenOptions<unknown, unknown>, 'machine' | 'serve'>;

function parseOptions(options: NodeOptions, known: KnownMembers | undefined): Settings {
  const { cluster = 'synod', peers, join, token, tls, onEvent } = options;
  const id = parseNodeId(options.id, 'id');
  const engine = parseEngine(options.engine);
  if (peers !== undefined) parseObject(peers, 'peers');
  if (onEvent !== undefined) parseFunction(onEvent, 'onEvent');
  const given = options.address ?? peers?.[id] ?? known?.members.find((member) => member.id === id)?.address;
  if (given === undefined && join !== undefined)
    throw new InvalidArgumentError(
      'address is missing: with join, set it to the address at which the other nodes reach this one, such as ws://10.0.0.4:7000',
    );
  if (given === undefined && peers !== undefined)
    throw new InvalidArgumentError(
      `peers has no address for ${id}: it must contain all nodes, including this one. It has ${Object.keys(peers).join(', ')}`,
    );
  const address = given ?? 'ws://127.0.0.1:0';
  parseAddress(address, `the address of ${id}`);
  if (join !== undefined) parseAddress(join, 'join');
  return {
    id,
    engine,
    cluster,
    addresses: { ...peers, [id]: address },
    join,
    security: { token, tls },
  };
}

function createTransport(
  options: NodeOptions,
  { id, cluster, addresses }: Settings,
  warnings: NodeWarnings,
  onRequest: HttpHandler,
): WebSocketTransport {
  const { token, tls } = options;
  return createWebSocketTransport({
    clusterId: cluster,
    id,
    listen: options.listen ?? parseAddress(addresses[id], `the address of ${id}`),
    peers: Object.entries(addresses).map(([peer, address]) => ({ id: peer, address })),
    onRequest,
    onEvent: (event) => warnings.transportEvent(event),
    ...(token === undefined ? {} : { token }),
    ...(tls === undefined ? {} : { tls }),
  });
}

/** Returns the founding members at the first start of a node. */
async function foundersOf(
  settings: Settings,
  storage: WalStorage,
  addresses: PeerAddresses,
): Promise<readonly NodeId[]> {
  if (settings.join === undefined) return Object.keys(settings.addresses);
  const joined = await join(settings, storage);
  addresses.receive(joined);
  return joined.founders;
}

async function join(
  { id, cluster, engine, join: member = '', addresses, security }: Settings,
  storage: WalStorage,
): Promise<JoinedMembers> {
  const { own: incarnation } = storage.incarnations;
  const request = { cluster, engine, id, incarnation, address: addresses[id] ?? '' };
  return await joinCluster(member, request, security, joinMs);
}

/**
 * Refuses a list of nodes that matches neither the founding nor the current members. The user probably meant to change
 * the members by editing `peers`, but members can only be changed through `node.members`.
 */
function checkPeers(
  peers: Readonly<Record<NodeId, string>> | undefined,
  identity: NodeIdentity | undefined,
  { members }: Membership,
  directory: string,
): void {
  if (identity === undefined || peers === undefined) return;
  const [given, founders, current] = [Object.keys(peers), identity.founders, members.map(({ id }) => id)].map(
    (ids) => [...ids].sort().join(', '),
  );
  if (given === founders || given === current) return;
  const now = founders === current ? '' : ` and now has the members ${current}`;
  throw new SynodError({
    code: 'IDENTITY_MISMATCH',
    message:
      `peers has the nodes ${given}, but the cluster of ${directory} was founded with ` +
      `${founders}${now}: set peers to these nodes, and change members with node.members. ` +
      'To create another cluster, use an empty directory on each node',
  });
}
