/**
 * Planted bugs in the runtime, the log, the transport and the key-value store. Each is one small change to the
 * production source code. The simulation of the runtime must find every one of them; otherwise a run without findings
 * would prove nothing.
 */

import { misconfigurationKinds } from '@synod/simulator';
import { bugsIn, inNode, inRaft, type PlantedBug, withFaults } from '../bugs/planted-bug.js';
import { storageBugs } from '../bugs/storage-bugs.js';

const inTransport = bugsIn<typeof import('@synod/transport-ws/portable')>(
  '@synod/transport-ws',
  'portable.ts',
  (changed) => ({ createTransport: changed.createSocketTransport }),
  { transport: true },
);

const inStore = bugsIn<typeof import('@synod/etcd-server/internal')>(
  '@synod/etcd-server',
  'kv/index.ts',
  (changed) => ({
    createStore: () => new changed.KvStateMachine(),
  }),
);

const bugs: readonly PlantedBug[] = [
  inNode('send-before-save', 'passes the receipt of a save before the save is durable', {
    file: 'node/loop/node-loop.ts',
    from: 'saves.inFlight.add(write);',
    to: "saves.inFlight.add(write); this.parts.driver.step({ type: 'saved', receipt: write.receipt });",
  }),
  inNode('read-before-apply', 'reports entries as applied when they are only queued, which releases reads', {
    file: 'node/loop/node-loop.ts',
    from: 'if (reads.length > 0) this.parts.reads.ready(reads);',
    to: "if (committed.length > 0) this.parts.driver.step({ type: 'applied', through: committed.at(-1).index }); this.parts.reads.ready(reads);",
  }),
  inNode('kept-state-not-cleared', 'applies the whole log to the state that a file has kept', {
    file: 'node/applying/kept-state.ts',
    from: 'if (mustClear) clear(keptState);',
    to: '',
  }),
  inNode('kept-state-destroyed', 'replaces a kept state although the log has lost some of its commands', {
    file: 'node/applying/kept-state.ts',
    from: 'if (stored.damage !== undefined)',
    to: 'if (stored.damage !== undefined) return; if (false)',
  }),
  inNode('read-without-barrier', 'answers reads without waiting for their barrier', {
    file: 'node/calls/reads.ts',
    from: "engine.step({ type: 'read', context, mode });",
    to: "this.#confirmed.add(context); engine.step({ type: 'read', context, mode });",
  }),
  inNode('clock-not-passed', 'uses a lease without telling the engine how much time has passed', {
    file: 'node/loop/node-loop.ts',
    from: 'if (reads.trustsTime && this.#ticker.isBehind()) this.#tickEngine();',
    to: '',
  }),
  inNode('unknown-called-definite', 'reports that a command had no effect although the engine has it', {
    file: 'node/calls/proposals.ts',
    from: 'if (submitted) return new OutcomeUnknownError(`',
    to: 'if (submitted && !submitted) return new OutcomeUnknownError(`',
  }),
  inNode(
    'close-called-definite',
    'reports on close that commands had no effect although the engine has them',
    {
      file: 'node/calls/proposals.ts',
      from: 'reject(submitted ? unknownEnd(error) : error);',
      to: 'reject(submitted ? error : error);',
    },
  ),
  inNode(
    'snapshot-index-ahead',
    'labels a snapshot with an index that it does not cover yet',
    {
      file: 'node/shared-parts/applied-state.ts',
      from: 'return { index: this.index,',
      to: 'return { index: Math.min(this.queuedIndex, this.index + 1),',
    },
    {
      file: 'node/applying/applier.ts',
      from: 'this.#applied = deps.applied;',
      to: "this.#applied = Object.defineProperty(deps.applied, 'queuedIndex', { get: () => this.#queuedIndex });",
    },
  ),
  inNode('reads-left-open', 'does not end reads when the node is closed', {
    file: 'node/calls/reads.ts',
    from: 'for (const { reject } of this.#calls.takeAll()) reject(error);',
    to: 'this.#calls.takeAll(); void error;',
  }),
  inNode('fresh-by-answer', 'measures staleness from the answer of a read barrier, not from its request', {
    file: 'node/calls/reads.ts',
    from: 'this.freshMs = barrier.askedMs;',
    to: 'this.freshMs = this.#clock.now() + 50;',
  }),
  inNode('empty-disk-accepted', 'accepts a node that comes back with an empty disk', {
    file: 'node/identity/admission.ts',
    from: "if (known === hello.incarnation) return 'accept';",
    to: "if (known !== '') return 'accept';",
  }),
  inNode(
    'snapshot-failure-unreported',
    'does not tell the sender that there was no disk space for its snapshot, and the sender retries forever',
    {
      file: 'node/snapshots/snapshot-receiver.ts',
      from: "this.#emitEnd(incoming.peer, cause.message);\n    this.#sendReceipt(incoming.peer, incoming.transfer, 0, 'refused');",
      to: 'this.#emitEnd(incoming.peer, cause.message);',
    },
    // The next two changes keep the sender from giving up the transfer. Without them, the bug would only cause a delay.
    { file: 'node/snapshots/snapshot-sender.ts', from: 'transfer.retries > retriesMax', to: 'false' },
    {
      file: 'node/snapshots/snapshot-sender.ts',
      from: 'transfer.retries > 0 && offset < transfer.acknowledged',
      to: 'false',
    },
  ),
  inNode('transfer-failure-unreported', 'does not tell the engine that a snapshot transfer has failed', {
    file: 'node/snapshots/snapshot-sender.ts',
    from: "this.#deps.driver.step({ type: 'snapshotSent', peer, delivered });",
    to: "if (delivered) this.#deps.driver.step({ type: 'snapshotSent', peer, delivered });",
  }),
  inNode('restored-after-close', 'finishes a restore although the node was closed', {
    file: 'node/snapshots/snapshot-store.ts',
    from: 'if (isWanted()) restore.finish();',
    to: 'restore.finish();',
  }),
  inNode('receipt-lost', 'removes an applied proposal without answering its caller', {
    file: 'node/calls/proposals.ts',
    from: 'call.resolve({ index, term, result });',
    to: 'if (this.#calls.size === 0) call.resolve({ index, term, result });',
  }),
  inNode('query-error-escapes', 'lets the exception of a query end the process', {
    file: 'node/calls/reads.ts',
    from: 'resolve(answerOf(query));\n        } catch (error) {\n          reject(error);',
    to: 'resolve(answerOf(query));\n        } catch (error) {\n          throw error;',
  }),
  inNode('free-space-not-checked', 'does not notice that a full disk has space again', {
    file: 'node/loop/disk-space-watch.ts',
    from: 'this.#retry(space).catch((cause: unknown) => lifecycle.failWith(cause));',
    to: '',
  }),
  inNode('payload-too-long', 'puts more messages into a payload than the transport accepts', {
    file: 'node/loop/peer-outbox.ts',
    from: 'if (writer.length > transport.payloadBytesMax && start > 1)',
    to: 'if (writer.length > 2 * transport.payloadBytesMax && start > 1)',
  }),
  inNode('payload-not-copied', "keeps references to the transport's buffer in log entries", {
    file: 'node/loop/node-loop.ts',
    from: 'const reader = new ByteReader(new Uint8Array(payload));\n    reader.u8();\n    while',
    to: 'const reader = new ByteReader(payload);\n    reader.u8();\n    while',
  }),
  inNode('introduction-sent-once', 'does not request a lost identity message again', {
    file: 'node/identity/peer-identities.ts',
    from: 'if (++this.#ticks % askTicks !== 0) return;',
    to: 'if (++this.#ticks > 0) return;',
  }),
  inNode('other-members-accepted', 'starts with other founding members than recorded', {
    file: 'node/identity/stored-identity.ts',
    from: 'if (listOf(founders) !== listOf(recorded.founders))',
    to: 'if (founders.length === 0)',
  }),
  inNode('other-disk-accepted', 'starts on the disk of another node', {
    file: 'node/identity/stored-identity.ts',
    from: "if (recorded.id !== id) throw new IdentityMismatchError('id', recorded.id, id);",
    to: '',
  }),
  inNode('other-engine-accepted', 'opens a log with another engine than the one that wrote it', {
    file: 'node/identity/stored-identity.ts',
    from: 'if (recorded === undefined || recorded.engine === engine) return;',
    to: 'if (recorded === undefined || engine !== undefined || recorded.engine === engine) return;',
  }),
  inNode('founders-not-compared', 'lets nodes of separately founded clusters work together', {
    file: 'node/identity/peer-identities.ts',
    from: 'if (own.join() === theirs.join()) return undefined;',
    to: 'if (theirs.length >= 0) return undefined;',
  }),
  inRaft('removed-voter-campaigns', 'lets a voter that was removed while it was down campaign forever', {
    file: 'raft/election.ts',
    from: 'if (wasRemoved(state)) return tickRemoved(state);',
    to: '',
  }),
  inNode('other-epoch-believed', 'retires its disk on the word of a node of another epoch (once in Synod)', {
    file: 'node/identity/peer-identities.ts',
    from: 'if (clusterProblem === undefined) {',
    to: 'if (peer.isUp || !peer.isUp) {',
  }),
  inNode('refusal-believed', 'stops although it was admitted, because one peer has recorded another disk', {
    file: 'node/identity/admission.ts',
    from: " && !this.ownsId ? 'lost'",
    to: " ? 'lost'",
  }),
  inRaft(
    'damaged-node-votes',
    'lets a node vote before its log is repaired (Alagappan and others, FAST 2018)',
    {
      file: 'raft/election.ts',
      from: 'if (state.repair !== undefined) return `this node',
      to: 'if (state.term < 0) return `this node',
    },
  ),
  inRaft(
    'damaged-node-keeps-term',
    'lets a damaged node follow the leader that has counted its lost entries',
    {
      file: 'raft/state.ts',
      from: 'recovered.damage.term) + 1;',
      to: 'recovered.damage.term);',
    },
  ),
  inNode('rotten-snapshot-kept', 'does not replace a snapshot that it has found damaged (once in Synod)', {
    file: 'node/snapshots/snapshot-taker.ts',
    from: 'this.#deps.snapshots.isDamaged || ',
    to: '',
  }),
  ...storageBugs,
  inTransport('admission-ignored', 'accepts a peer that the runtime has refused', {
    file: 'transport-ws/mesh/handshake/handshake.ts',
    from: 'decide(refusal: HelloRefusal | undefined): HandshakeStep {',
    to: 'decide(refusal: HelloRefusal | undefined): HandshakeStep { refusal = undefined;',
  }),
  inTransport('no-reconnect', 'does not reconnect after an established connection was lost', {
    file: 'transport-ws/mesh/socket-transport.ts',
    from: 'handler.onPeerDown(link.peer, reason, code);',
    to: 'handler.onPeerDown(link.peer, reason, code); return;',
  }),
  inTransport('frame-too-long', 'adds a payload to a frame that has no space for it', {
    file: 'transport-ws/mesh/connection/lane-queue.ts',
    from: 'open.length + itemBytes <= this.#frameBytesMax;',
    to: 'open.length <= this.#frameBytesMax;',
  }),
  inTransport(
    'checksum-ignored',
    'delivers the payloads of a damaged frame',
    {
      file: 'transport-ws/mesh/connection/batch.ts',
      from: 'const opened = openFrame(bytes, 0, { frameBytesMax });',
      to: 'const opened = { payload: bytes.subarray(frameOverheadBytes), end: bytes.length };',
    },
    {
      file: 'transport-ws/mesh/connection/batch.ts',
      from: 'import { openFrame }',
      to: 'import { frameOverheadBytes }',
    },
  ),
  inTransport('damage-ends-process', 'lets the error about a damaged frame end the process', {
    file: 'transport-ws/mesh/connection/connection.ts',
    from: 'if (!(error instanceof DecodeError)) throw error;',
    to: 'throw error;',
  }),
  inTransport('closed-socket-kept', 'waits in close() for sockets that are already closed', {
    file: 'transport-ws/mesh/socket-transport.ts',
    from: 'this.#connections.delete(connection);',
    to: 'if (this.#draining) this.#connections.delete(connection);',
  }),
  inStore('snapshot-taken-late', 'lets later commands change a snapshot that is being read', {
    file: 'etcd-server/kv/versions/version-log.ts',
    from: 'const lastRow = segment.search(columns.id, lastId);',
    to: 'const lastRow = segment.length - 1;',
  }),
];

const wrongStarts = [...misconfigurationKinds, 'kill', 'restart', 'isolate'];

/**
 * All planted bugs, some with the kinds of faults that reveal them. A run uses a random subset of a list's entries, so
 * repeating a kind makes it more likely to be used.
 */
export const runtimeBugs = withFaults(bugs, 5, {
  'held-write-overtaken': ['fullDisk', 'fullDisks', 'slowDisk'],
  'other-epoch-believed': ['otherEpoch'],
  'refusal-believed': ['otherEpoch'],
  'kept-state-not-cleared': ['kill', 'restart', 'powerLoss'],
  'kept-state-destroyed': ['lostData'],
  'short-log-accepted': ['lostData'],
  'damage-forgotten': ['lostData'],
  'damaged-node-votes': ['lostData'],
  'damaged-node-keeps-term': ['lostData'],
  'rotten-snapshot-kept': ['rot'],
  'clock-not-passed': ['pause'],
  'snapshot-failure-unreported': ['kill', 'isolate', 'fullDisk', 'pause', 'cut', 'snapshot'],
  'other-members-accepted': wrongStarts,
  'other-disk-accepted': wrongStarts,
  'other-engine-accepted': wrongStarts,
  'founders-not-compared': wrongStarts,
  'removed-voter-campaigns': ['members'],
  'send-before-save': ['powerLoss', 'powerLosses', 'slowDisk'],
  'read-before-apply': ['slowDisk', 'kill', 'isolate'],
  'empty-disk-accepted': ['emptyDisk'],
  'transfer-failure-unreported': ['brokenSnapshot'],
  'restored-after-close': ['restart'],
  'frame-too-long': ['kill', 'isolate', 'pause', 'slowDisk'],
  'payload-too-long': ['members'],
  'snapshot-taken-late': ['slowDisk', 'slowDisk', 'slowDisk', 'slowDisk', 'kill', 'kill', 'isolate'],
  'free-space-not-checked': ['fullDisk', 'fullDisks'],
  'failed-sync-ignored': ['diskError', 'powerLosses'],
  'tail-cut-at-damage': ['powerLosses'],
  'tail-cut-too-far': ['powerLoss', 'powerLosses'],
});
