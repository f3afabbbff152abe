/** What every node inside an application offers to operators, whatever its state machine. */
import type { NodeId } from '@synod/core';
import type { CallOptions, MemberOptions, NodeMembers } from '@synod/node';
import type {
  ExplainDocument,
  NodeStatusDocument,
  RecordingRange,
  RecordOptions,
  StopDocument,
} from '@synod/telemetry';
import type { HandlerOptions, RequestHandler } from './request-handler.js';

/** Optional monitoring features of a node. Status and metrics are always available. */
export interface MonitoringOptions {
  /**
   * URL at which operators reach this node's `requestHandler`, such as `http://10.0.0.1:8080/ops`. The other nodes learn
   * it, so a gateway that knows one node finds all. Default: none.
   */
  readonly url?: string | undefined;
  /** Records every step of the consensus engine, for `synod replay`. Default: off. */
  readonly record?: RecordOptions | undefined;
  /**
   * Adds the stages of a command on all nodes to the active OpenTelemetry span of its caller. The application registers
   * the SDK itself. Default `false`.
   */
  readonly traces?: boolean | undefined;
}

/** The interface shared by the nodes that `open` (in `synod`) and `embed` (in `@synod/etcd-server`) return. */
export interface ApplicationNode {
  /** Id of this node. */
  readonly id: NodeId;
  /** The leader as far as this node knows; it can be this node. */
  readonly leader: NodeId | undefined;
  /**
   * Whether this node should get requests, for a readiness probe: it is a running member, knows a leader, and has made
   * progress in the last few seconds. It becomes `false` as soon as `close` is called.
   */
  readonly isReady: boolean;
  /** Lists and changes the members of the cluster. */
  readonly members: Members;
  /**
   * Never resolves. Rejects when this node has stopped for good, for example because its disk has failed. Unless you
   * handle that, or have called `close`, it is an unhandled rejection, which ends the process.
   *
   * A node whose state has diverged warns and refuses calls. It still votes, so this promise does not reject.
   */
  readonly failed: Promise<never>;

  /**
   * Transfers the leadership, for example before maintenance of the leader. Works on every node.
   *
   * @param to - The new leader. Default: the most suitable voter.
   * @returns The new leader.
   */
  transferLeadership(to?: NodeId, options?: MemberOptions): Promise<NodeId>;

  /**
   * Writes a backup for `restore`, with every write that was acknowledged before this call. Works on every node, and
   * writes continue meanwhile. The file appears when it is complete and durable, and only its owner can read it.
   *
   * @param file - Path of the file, which must not exist.
   * @param options - Time limit and signal. By default, only the wait for a leader is limited.
   */
  backup(file: string, options?: CallOptions): Promise<void>;

  /** Closes the node at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;

  /** Returns the state of this node: role, log positions, problems, links and disk. It contacts no other node. */
  status(options?: CallOptions): Promise<NodeStatusDocument>;

  /**
   * Asks all nodes for their status, and says what is wrong with the cluster and what to do. It needs no leader, and takes
   * up to 2.5 seconds.
   *
   * @example
   * ```ts
   * const { verdict, findings } = await node.explain();
   * if (verdict !== 'healthy') for (const { cause, next } of findings) console.warn(cause, next);
   * ```
   */
  explain(options?: CallOptions): Promise<ExplainDocument>;

  /**
   * Says whether a majority of the voters would still work without a node. Ask before each step of a deploy. Two nodes
   * that ask at the same time can both get a yes, so stop one node at a time. Takes up to two seconds.
   *
   * @param id - Default: this node.
   * @throws SynodError `NODE_NOT_FOUND` if no such node is known.
   */
  mayStop(id?: NodeId, options?: CallOptions): Promise<StopDocument>;

  /** Returns the metrics in the text format of Prometheus. Durations are measured from the first call on. */
  metrics(options?: CallOptions): Promise<string>;

  /**
   * Returns the newest part of this node's recording, as the content of a file for `synod replay`.
   *
   * @throws SynodError `NO_RECORDING` without the option `monitoring.record`.
   */
  recording(range?: RecordingRange, options?: CallOptions): Promise<Uint8Array>;

  /**
   * Returns a handler for the application's HTTP server, which serves health, metrics, status, diagnosis, events and
   * member changes. The commands of the program `synod` and its dashboard work against it. Everything except `/v1/health`
   * and `/metrics` needs the token.
   *
   * Mount it before body parsers such as `express.json()`. It refuses to set a key from a body that they have parsed,
   * because the bytes that were sent are lost.
   *
   * @throws InvalidArgumentError when an option is wrong.
   *
   * @example With Express.
   * ```ts
   * app.use('/ops', await node.requestHandler({ token: process.env.OPS_TOKEN }));
   * ```
   */
  requestHandler(options?: HandlerOptions, limits?: CallOptions): Promise<RequestHandler>;
}

/**
 * The members of the cluster. The functions work on every node. They resolve to the updated member list when the change
 * is complete, and can be repeated safely.
 */
export type Members = Pick<NodeMembers, 'list' | 'add' | 'promote' | 'remove' | 'replace'>;
