/** Identifies the user of a call and checks permissions. */
import { etcdError } from '../errors.js';
import type { ReplicatedKv } from '../replication/replicated-kv.js';
import type { EtcdSettings } from '../settings.js';
import type { Call } from '../wire/rpc.js';
import { Accounts, type Rights, root } from './accounts.js';
import { Tokens } from './tokens.js';

/** Decides whether a user without the role `root` may make a request. */
export type Rule = (rights: Rights) => boolean;

/** The parts of a call that access control needs. */
type Caller = Pick<Call, 'metadata' | 'commonName' | 'timeoutMs'>;

/** Allows only users with the role `root`. */
export const rootOnly: Rule = () => false;
/** Allows every authenticated user. */
export const anyUser: Rule = () => true;

/** Access control of one node. Everything is allowed while authentication is disabled. */
export class AccessControl {
  readonly tokens: Tokens;
  readonly #kv: ReplicatedKv;
  readonly #usesCommonName: boolean;
  #cached: { readonly version: number; readonly accounts: Accounts } | undefined;

  constructor(kv: ReplicatedKv, { tokens, commonNameAuth }: EtcdSettings) {
    this.#kv = kv;
    this.tokens = new Tokens(tokens);
    this.#usesCommonName = commonNameAuth;
  }

  /** The users and roles in this node's copy of the store. */
  get accounts(): Accounts {
    const { machine } = this.#kv;
    if (this.#cached?.version !== machine.metadataVersion)
      this.#cached = { version: machine.metadataVersion, accounts: new Accounts(machine.metadata) };
    return this.#cached.accounts;
  }

  /** Verifies the caller's token and checks a rule. Rejects with etcd's error if the call is not allowed. */
  async authorize(caller: Caller, rule: Rule): Promise<void> {
    const attempt = async () => {
      const token = tokenOf(caller);
      if (token !== undefined) await this.tokens.verify(token, this.accounts);
      this.check(caller, rule);
    };
    try {
      await attempt();
    } catch {
      // This node may not yet have applied the change that allows the call.
      await this.#kv.barrier(caller.timeoutMs);
      await attempt();
    }
  }

  /** Checks a rule against the current state. Accepts only tokens that {@link authorize} has verified. */
  check(caller: Caller, rule: Rule): void {
    const { accounts } = this;
    if (!accounts.isEnabled) return;
    const token = tokenOf(caller);
    const certified = this.#usesCommonName ? caller.commonName : undefined;
    const user = token === undefined ? certified : this.tokens.userOf(token, accounts);
    if (!user) throw etcdError(token === undefined ? 'userEmpty' : 'invalidAuthToken');
    const rights = accounts.rightsOf(user);
    if (rights === undefined || !(rights.roles.includes(root) || rule(rights)))
      throw etcdError('permissionDenied');
  }
}

function tokenOf(caller: Caller): string | undefined {
  return (caller.metadata('token') || caller.metadata('authorization'))?.replace(/^Bearer /, '') || undefined;
}
