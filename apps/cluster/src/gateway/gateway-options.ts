/** Options of a gateway. */
import type { NodeId } from '@synod/core';
import type { ClientPortSecurity } from '@synod/etcd-server/internal/http';
import type { ProcessDocument } from '@synod/telemetry';
import type { NodeAddress } from '../addresses.js';
import type { ActiveFault, BalancingDocument, WorkersDocument } from '../api/rest-documents.js';
import type { ClientSecurity } from '../security/security-options.js';
import type { ReadStrategy } from './node-balancer.js';

/** Injects faults into nodes. Provided by the process that runs the nodes. */
export interface FaultControl {
  /** Kills a node's process with SIGKILL, as a crash would. */
  kill(id: NodeId): Promise<void>;
  /** Starts the process of a stopped node. */
  restart(id: NodeId): Promise<void>;
  /** Returns the faults that have not been healed. */
  active(): readonly ActiveFault[];
  /** Replaces the active faults. If any of the new faults cannot be applied, throws and changes nothing. */
  apply(faults: readonly ActiveFault[]): void;
}

/** Shows and controls the workers of the demo. */
export interface WorkerControl {
  document(): WorkersDocument;
  /** Changes strategy and weights, and returns the result. If the change is invalid, throws and changes nothing. */
  balance(change: Readonly<Record<string, unknown>>): BalancingDocument;
}

/** Options of a gateway. */
export interface GatewayOptions {
  /** The nodes to which the gateway forwards requests. */
  readonly nodes: readonly NodeAddress[];
  readonly host: string;
  /** Port to bind; 0 for any. */
  readonly port: number;
  /** Option of the command line that sets host and port, for error messages. Default `--port`. */
  readonly listenOption?: string;
  /** Initial strategy by which reads are balanced. */
  readonly strategy: ReadStrategy;
  /** Directory with the dashboard's files. Default: the one beside the program. */
  readonly dashboardDirectory?: string;
  /** Enables the fault routes. */
  readonly faults?: FaultControl;
  /** Returns the state of a node's process, if the process runs on this machine under the gateway's control. */
  readonly processOf?: (id: NodeId) => ProcessDocument | undefined;
  /** The workers of the demo. */
  readonly workers?: WorkerControl | undefined;
  /** TLS and token settings of the client port. Default: no authentication, no TLS. */
  readonly security?: ClientPortSecurity;
  /** TLS and token settings for connections to nodes. */
  readonly nodeSecurity?: ClientSecurity;
}
