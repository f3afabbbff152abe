/** Options and public interface of an embedded store. */
import type { Client, ClientOptions, CloseOptions } from '@synod/etcd-client';
import type { SettingOptions, StoreSettings } from '@synod/node';
import type { ApplicationOptions } from '@synod/node/system';
import type { ApplicationNode, MonitoringOptions } from './http/application-node.js';
import type { PortTls } from './http/client-access.js';

/** Options of {@link embed}. The options for the node are the same as for `open` in the package `synod`. */
export interface EmbedOptions extends ApplicationOptions, SettingOptions<StoreSettings> {
  /** Opens a port for `etcdctl` and for clients in other processes. Default: none. */
  readonly serve?: ServeOptions | undefined;
  /** Options of {@link EmbeddedStore.client}, such as the time limit of its calls. Default: as for `connect`. */
  readonly client?: ClientOptions | undefined;
  /** Publishes the URL of this node's `requestHandler`, and switches recordings and traces on. Default: none of these. */
  readonly monitoring?: MonitoringOptions | undefined;
}

/** A port with etcd's API, over gRPC and JSON. It also answers `/health` and `/metrics`, without a token. */
export interface ServeOptions {
  /** TCP port; 0 for any free one. */
  readonly port: number;
  /**
   * Address to listen on. Default `127.0.0.1`. An address that other machines can reach needs `token` or `tls.ca`,
   * unless `insecureAllowAnyClient` is set.
   */
  readonly host?: string | undefined;
  /**
   * URL that the member list shows to clients. Default: built from `host` and `port`. If `host` is a wildcard such as
   * `0.0.0.0`, the host of this node's peer address is used instead.
   */
  readonly url?: string | undefined;
  /**
   * Key and certificate of the port. With `ca`, clients must present a certificate that this authority has signed. Each is
   * PEM, or the path of a PEM file, which is read again when it changes. Default: none.
   */
  readonly tls?: PortTls | undefined;
  /**
   * Secret that clients send as `Authorization: Bearer TOKEN`: at least 16 ASCII characters, without spaces. With a
   * list, each is accepted. `etcdctl` cannot send it, so use `tls.ca` for that program. The path of a file is refused,
   * or causes a warning in a list. Default: none.
   */
  readonly token?: string | readonly string[] | undefined;
  /**
   * Token for operators. If it is set, this port also serves the routes of `requestHandler`, which the `synod` commands
   * use. The token allows reading and changing all data, and changing the members. Default: none, so of these routes
   * only `/v1/health` and `/metrics` are served. As with `token`, the path of a file is refused.
   */
  readonly operatorToken?: string | readonly string[] | undefined;
  /**
   * Allows a port that other machines can reach to run without `token` or `tls.ca`. Anyone who can connect to it can then
   * read and change all data and remove all members, unless etcd's authentication is enabled. Default `false`.
   */
  readonly insecureAllowAnyClient?: boolean | undefined;
}

/** One node of an embedded store. */
export interface EmbeddedStore extends ApplicationNode {
  /**
   * Keys, locks, elections and the registry, as `connect` offers them for a remote cluster. It calls this node directly.
   * While there is no leader, calls wait until their time limit.
   */
  readonly client: Client;
  /** URL for other clients, such as `http://127.0.0.1:2379`; `undefined` without the option `serve`. */
  readonly endpoint: string | undefined;
  /**
   * Closes the store in three steps:
   *
   * 1. Closes the client, which tells the holders of its locks to stop, and waits for them.
   * 2. Waits for the clients of other nodes that are closing too, because they still need a majority. By default, this
   *    takes at most about 30 seconds.
   * 3. Transfers the leadership if this node leads, completes the requests in flight, and closes the node.
   *
   * @param options - Limits steps 1 and 2, including any wait for a majority. Step 3 is not cut short, so the directory
   * is free when the call resolves. With `monitoring.record`, closing takes up to three seconds longer.
   * @throws SynodError `TIMED_OUT` if the disk hangs for 15 seconds in step 3.
   */
  close(options?: CloseOptions): Promise<void>;
}

/** One process's handle to the node that the processes of a machine share. See `embedShared` in `synod`. */
export interface SharedStore extends AsyncDisposable {
  /** A client of the machine's node, whichever process runs it. */
  readonly client: Client;
  /** The node while it runs in this process, for its status and metrics. */
  readonly store: EmbeddedStore | undefined;
  /** Closes the client, which waits for its jobs and locks, and then leaves the node to another process. `await using` calls it. */
  close(options?: CloseOptions): Promise<void>;
}
