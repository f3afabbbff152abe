/**
 * Bugs that are planted on purpose to check that the simulation of applications finds them. They are in the store's
 * client and server, and in the code that replicates an application's own state machine.
 */
import type * as synod from 'synod';
import { bugsIn, type PlantedBug, withFaults } from '../bugs/planted-bug.js';
import { pageBugs } from './page-bugs.js';
import { timeBugs } from './time-bugs.js';
import { viewBugs } from './view-bugs.js';

/** Returns a function that defines bugs for the simulation of one product: the store or the state machine. */
function bugsOf(product: 'store' | 'machine') {
  return bugsIn<typeof synod>('synod', 'index.ts', (changed) => ({ synod: changed }), { product });
}

const inStore = bugsOf('store');
const inMachine = bugsOf('machine');

const bugs: readonly PlantedBug[] = [
  inStore('holder-told-late', 'gives a lease up only after the store has expired it', {
    file: 'etcd-client/recipes/session.ts',
    from: 'const giveUpAt = 0.9;',
    to: 'const giveUpAt = 1.5;',
  }),
  inStore('close-stops-renewing', 'stops renewing a lock whose work still runs (once in Synod)', {
    file: 'etcd-client/recipes/session.ts',
    from: 'this.#renewal = new Scope(ended);',
    to: 'this.#renewal = new Scope(begun);',
  }),
  inStore('loss-not-reported', 'loses a lock without a warning (once in Synod)', {
    file: 'etcd-client/recipes/session.ts',
    from: 'this.#connection.settings.jobFailed(subject, reason);',
    to: '',
  }),
  inStore('one-holder-too-many', 'grants a lock to the first waiter without waiting', {
    file: 'etcd-client/recipes/lock.ts',
    from: 'ticket.keys === 1 ||',
    to: 'ticket.keys <= claim.limit + 1 ||',
  }),
  inStore('guard-always-holds', 'guards a write with a condition that is always true', {
    file: 'etcd-client/recipes/lock.ts',
    from: "guard: revisionIs(key, 'createRevision', token),",
    to: "guard: revisionIs(Buffer.from('none'), 'createRevision', 0),",
  }),
  inStore('data-blocks-election', 'takes any key under the name for a contender (once in Synod)', {
    file: 'etcd-client/recipes/contenders.ts',
    from: 'return lease !== 0n && prefix.nameOf(key) === lease.toString(16);',
    to: 'return true;',
  }),
  inStore('failed-job-gives-up', 'ends the candidacy when the job throws (once in Synod)', {
    file: 'etcd-client/recipes/election.ts',
    from: "return 'failed';",
    to: "return 'finished';",
  }),
  inStore('registered-only-once', 'does not list an instance again after its lease was lost', {
    file: 'etcd-client/recipes/registry.ts',
    from: "'SESSION_LOST')) await waitAtMost(backoffMs(5), signal);",
    to: "'SESSION_LOST')) return;",
  }),
  inStore('unknown-write-repeated', 'repeats a write that may have been applied', {
    file: 'etcd-client/connection/connection.ts',
    from: "if (!canRetry || effect === 'unknown' ||",
    to: 'if (!canRetry ||',
  }),
  inStore(
    'aborted-write-called-definite',
    'reports a write that was cancelled on its way as having no effect',
    {
      file: 'etcd-client/connection/connection.ts',
      from: 'this.#throwIfEnded(signal, effect);',
      to: "this.#throwIfEnded(signal, 'none');",
    },
  ),
  inStore(
    'one-address-kept',
    'keeps its connection to a useless member behind a load balancer (once in Synod)',
    {
      file: 'etcd-client/connection/connection.ts',
      from: 'if (!keepsConnection) server.channel =',
      to: 'if (false) server.channel =',
    },
  ),
  inStore('watch-skips-revision', 'skips the revision after each one that it has reported', {
    file: 'etcd-client/keys/watch.ts',
    from: 'next = batch.revision + 1;',
    to: 'next = batch.revision + 2;',
  }),
  inStore('mirror-always-connected', 'says that a mirror is connected until it is closed', {
    file: 'etcd-client/keys/mirror.ts',
    from: 'return this.#isFollowing &&',
    to: 'return !this.#scope.signal.aborted ||',
  }),
  inStore('update-overwrites', 'updates a key without comparing its revision', {
    file: 'etcd-client/keys/keys.ts',
    from: "[revisionIs(key, 'modRevision', old?.modRevision ?? 0).compare, ...conditions]",
    to: 'conditions',
  }),
  inStore('read-without-barrier', 'answers a linearizable read from the local state', {
    file: 'etcd-server/services/kv-service.ts',
    from: 'range, request.serializable, ()',
    to: 'range, true, ()',
  }),
  inStore('renewal-not-recorded', 'confirms a renewal without moving the deadline', {
    file: 'etcd-server/replication/lease-expiry.ts',
    from: '      this.#start(id);\n      return { ms',
    to: '      return { ms',
  }),
  inStore(
    'earlier-leases-kept',
    'lets the leases of its earlier process expire by themselves (once in Synod)',
    {
      file: 'etcd-server/host/process-leases.ts',
      from: 'id >> bits.counter === this.#prefix',
      to: 'false',
    },
  ),
  inStore('ready-without-progress', 'stays ready while its disk hangs (once in Synod)', {
    file: 'node/status/node-status.ts',
    from: 'parts.lifecycle.isRunning ? parts.progress.describe() : undefined',
    to: 'undefined',
  }),
  inStore('run-taken-twice', 'takes an occurrence without comparing the record', {
    file: 'etcd-client/jobs/schedule.ts',
    from: "[revisionIs(key, 'modRevision', old.modRevision).compare]",
    to: '[]',
  }),
  inStore('late-runs-skipped', 'continues a late schedule from the current time', {
    file: 'etcd-client/jobs/schedule-record.ts',
    from: 'passing(timetable, nextAt)',
    to: 'passing(timetable, start.startedAt)',
  }),
  inStore('missed-not-recorded', 'drops late occurrences without a record', {
    file: 'etcd-client/jobs/schedule-record.ts',
    from: '...reporting(record, series, count)',
    to: '...record',
  }),
  inStore('dead-run-blocks', 'waits for a run whose process has died', {
    file: 'etcd-client/jobs/schedule.ts',
    from: 'lost !== undefined',
    to: 'false',
  }),
  inStore(
    'stopped-run-succeeds',
    'records a run that a shutdown has cut short as succeeded (once in Synod)',
    {
      file: 'etcd-client/jobs/schedule-run.ts',
      from: 'return stopping.aborted ? { error: describeStop(stopping) } : undefined;',
      to: 'return undefined;',
    },
  ),
  inStore('runs-overlap', 'starts a run before the previous one has ended', {
    file: 'etcd-client/jobs/schedule-record.ts',
    from: 'limits.running : 1',
    to: 'limits.running : 2',
  }),
  inStore('record-grows', 'keeps every outcome of a schedule', {
    file: 'etcd-client/jobs/schedule-record.ts',
    from: '.slice(0, limits.recent)',
    to: '',
  }),
  inStore('part-released-early', 'passes a part on while its work still runs', {
    file: 'etcd-client/jobs/share.ts',
    from: 'if (worker.hasEnded)',
    to: 'if (worker.scope.signal.aborted)',
  }),
  inStore('parts-never-move', 'gives nothing to a process that joins a share', {
    file: 'etcd-client/jobs/assignment.ts',
    from: 'while (moveOne(lightestFirst(loads)));',
    to: '',
  }),
  inStore('leaves-while-working', 'leaves a share without waiting for its work', {
    file: 'etcd-client/jobs/share.ts',
    from: 'await this.#leave();',
    to: '',
  }),
  inMachine('command-executed-twice', 'executes a command again that its node has sent again', {
    file: 'synod/machine/sessions.ts',
    from: 'if (command.number <= last) continue;',
    to: '',
  }),
  inMachine('early-call-executed', 'executes a call before an earlier one of its node that was lost', {
    file: 'synod/machine/sessions.ts',
    from: '|| after > session.last',
    to: '',
  }),
  inMachine('session-forgets-calls', 'does not record the last call of an entry as executed', {
    file: 'synod/machine/sessions.ts',
    from: 'session.last = last;',
    to: 'session.last = Math.max(0, last - 1);',
  }),
  // The first change is the bug: it applies entries that the leader computed from an outdated state. The second change
  // is harmless by itself, but makes these entries frequent.
  inMachine(
    'chain-not-checked',
    'applies what a new leader has computed before it had applied its log',
    {
      file: 'synod/machine/replicated-machine.ts',
      from: 'if (previous !== root.head) return false;',
      to: '',
    },
    {
      file: 'synod/node/proposer.ts',
      from: 'await this.#node.read(() => undefined);',
      to: 'await undefined;',
    },
  ),
  inMachine('chain-not-continued', 'begins a new chain of entries after an election', {
    file: 'synod/machine/evaluator.ts',
    from: 'this.#head = root.head;',
    to: 'this.#head = 0;',
  }),
  inMachine('view-forgets-key', 'drops a change in flight when an earlier one of its key is committed', {
    file: 'synod/state/working-tree.ts',
    from: 'if (pending?.last === change)',
    to: 'if (pending)',
  }),
  inMachine('view-forgets-list', 'drops the changes in flight of an array when the first is committed', {
    file: 'synod/state/working-tree.ts',
    from: 'this.#lists.get(change.container)?.last === change',
    to: 'true',
  }),
  inMachine(
    'aborted-call-called-definite',
    'reports a call that was cancelled on its way as having no effect',
    {
      file: 'synod/node/open-calls.ts',
      from: "const effect = call.attempts === 0 ? 'none' : 'unknown';",
      to: "const effect = 'none';",
    },
  ),
  inMachine('stale-watch-silent', 'lets a watch fall behind without an error', {
    file: 'synod/node/reads.ts',
    from: 'if (isLimited) throw new StaleError',
    to: 'if (false) throw new StaleError',
  }),
];

/** All planted bugs, some with the kinds of faults that reveal them. */
export const applicationBugs = withFaults([...bugs, ...timeBugs, ...pageBugs, ...viewBugs], undefined, {
  'close-stops-renewing': ['shutdown'],
  'guard-always-holds': ['revoke'],
  'failed-job-gives-up': ['outage'],
  'unknown-write-repeated': ['kill', 'hungDisk', 'cutFromPeers', 'isolate'],
  'one-address-kept': ['cutFromPeers', 'hungDisk'],
  'mirror-always-connected': ['isolate', 'hungDisk'],
  'earlier-leases-kept': ['kill'],
  'ready-without-progress': ['hungDisk'],
  'dead-run-blocks': ['kill', 'powerLoss'],
  'stopped-run-succeeds': ['shutdown'],
  'leaves-while-working': ['shutdown'],
  'stale-watch-silent': ['isolate', 'hungDisk'],
});
