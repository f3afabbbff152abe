/** Planted bugs in the node and in etcd's replication. The simulation with etcd's workload must find every one of them. */
import { bugsIn, inNode, type PlantedBug, withFaults } from '../bugs/planted-bug.js';

const inEtcd = bugsIn<typeof import('@synod/etcd-server/internal')>(
  '@synod/etcd-server',
  'etcd-server.ts',
  ({ EtcdServer }) => ({ EtcdServer }),
);

const bugs: readonly PlantedBug[] = [
  inNode('forwarded-twice', 'executes a forwarded command again when its payload is duplicated', {
    file: 'node/calls/peer-calls.ts',
    from: 'if (number <= (this.#highest.get(start) ?? 0)) return;',
    to: '',
  }),
  inNode('lost-answer-called-definite', 'reports a forwarded command without an answer as having no effect', {
    file: 'node/calls/peer-calls.ts',
    from: "message, effect: 'unknown', retryable: true",
    to: "message, effect: 'none', retryable: true",
  }),
  inNode('call-numbers-reused', 'numbers the calls after a restart like those before it', {
    file: 'node/calls/peer-calls.ts',
    from: 'platform.random.uint48()',
    to: 'Number(platform.transport.local.slice(1))',
  }),
  inNode('unknown-outcome-retried', 'repeats a request that may have taken effect', {
    file: 'node/calls/retries.ts',
    from: "error.effect !== 'none' || ",
    to: '',
  }),
  inNode('barrier-skipped', 'skips the read barrier once the node has caught up', {
    file: 'node/internal-node.ts',
    from: 'const signal = options?.signal;',
    to: 'const signal = options?.signal; if (this.#hasCaughtUp) return Promise.resolve();',
  }),
  inNode('close-without-handover', 'closes a leader without transferring the leadership', {
    file: 'node/members/leadership.ts',
    from: 'return others.length >= majority(voters.length);',
    to: 'return false;',
  }),
  inNode('no-early-election', 'waits for the election timeout although the leader has died', {
    file: 'node/members/leadership.ts',
    from: 'if (peer !== this.#deps.driver.leader) return;',
    to: 'return;',
  }),
  inNode('new-members-ignored', 'does not connect to members that were added', {
    file: 'node/internal-node.ts',
    from: 'this.#addresses.setMembership(event.membership, event.index);',
    to: 'void 0;',
  }),
  inNode('members-not-saved', 'saves the members without their addresses', {
    file: 'node/identity/address-book.ts',
    from: '({ id, ...memberFields(this.listed(id)) })',
    to: '({ id })',
  }),
  inNode('move-not-announced', 'does not tell the cluster its new address', {
    file: 'node/identity/address-book.ts',
    from: 'return writeAddress(this.#logged(this.#id)) !== writeAddress(this.own);',
    to: 'return false;',
  }),
  inNode('replaced-member-stays', 'adds the new node of a replacement, but keeps the old one', {
    file: 'node/members/member-service.ts',
    from: '{ id, role, address, replaces }',
    to: '{ id, role, address }',
  }),
  inNode(
    'introduction-ignored',
    'does not connect to a leader that joined or moved while the node was away (once in Synod)',
    {
      file: 'node/joining/probes.ts',
      from: 'this.#addresses.introduce(id, parseUrls(urls, id));',
      to: 'void 0;',
    },
  ),
  inNode(
    'uncommitted-members-used',
    'plans a change from members that are not committed (once in Synod)',
    {
      file: 'node/members/member-service.ts',
      from: 'if (!isMembershipPending && !assigner.isPending) return',
      to: 'return',
    },
    // This second check would still keep a pending change from being reported as complete.
    { file: 'node/members/gradual-change.ts', from: ' && !isMembershipPending;', to: ';' },
  ),
  inEtcd('outdated-write-applied', 'applies a command of an earlier leader that was already proposed again', {
    file: 'etcd-server/replication/replicated-kv.ts',
    from: 'ifMetadataVersion: metadataVersion,',
    to: '',
  }),
  inEtcd('outdated-write-waits', 'does not propose a command again that was lost with its leader', {
    file: 'etcd-server/replication/replicated-kv.ts',
    from: 'queueMicrotask(() => this.#rejectOutdated())',
    to: 'undefined',
  }),
  inEtcd('foreign-result-taken', "takes the result of another node's command for its own", {
    file: 'etcd-server/replication/replicated-kv.ts',
    from: 'if (origin !== this.#origin) return;',
    to: '',
  }),
  inEtcd(
    'unknown-submit-repeated',
    'proposes a command again although the first attempt may still be applied',
    {
      file: 'etcd-server/replication/replicated-kv.ts',
      from: "if (isSynodError(error) && error.effect === 'none') this.#take(request)?.reject(error);",
      to: 'this.#take(request)?.reject(outdated());',
    },
  ),
  inEtcd('renewal-not-recorded', 'confirms a renewal without moving the deadline', {
    file: 'etcd-server/replication/lease-expiry.ts',
    from: '      this.#start(id);\n      return { ms',
    to: '      return { ms',
  }),
  inEtcd('leases-forgotten-at-takeover', 'starts no timers for the leases that a new leader inherits', {
    file: 'etcd-server/replication/lease-expiry.ts',
    from: 'this.#start(id, true);',
    to: 'void id;',
  }),
  inEtcd('renewal-without-barrier', 'confirms a renewal on a leader that may have been replaced', {
    file: 'etcd-server/replication/lease-expiry.ts',
    from: 'this.#kv.node.read(() => {',
    to: 'Promise.resolve().then(() => {',
  }),
  inEtcd('expired-lease-renewed', 'renews a lease whose revocation is already in flight', {
    file: 'etcd-server/replication/lease-expiry.ts',
    from: ' || (remainingMs <= 0 && !isInTime)',
    to: '',
  }),
];

/** All planted bugs. */
export const nodeBugs = withFaults(bugs, 10, {
  'lost-answer-called-definite': ['slowDisk', 'reset', 'cut'],
  'call-numbers-reused': ['kill', 'restart'],
  'unknown-outcome-retried': ['slowDisk', 'reset', 'cut'],
  'new-members-ignored': ['members'],
  'members-not-saved': ['kill', 'restart'],
  'move-not-announced': ['members'],
  'replaced-member-stays': ['members'],
  'introduction-ignored': ['members', 'kill', 'powerLoss'],
  'uncommitted-members-used': ['members', 'slowDisk', 'powerLosses'],
  'outdated-write-waits': ['kill'],
  'unknown-submit-repeated': ['slowDisk', 'reset', 'cut'],
  'renewal-without-barrier': ['isolate', 'pause', 'cut'],
  'expired-lease-renewed': ['slowDisk'],
  'forwarded-twice': ['transfer'],
});
