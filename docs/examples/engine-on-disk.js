// Three Raft engines that keep a counter on disk. Each run continues from the files of the previous one.
import * as fs from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { ByteReader, ByteWriter, DurableState } from '@synod/core';
import { raftMessageCodec as codec, createRaftEngine as createEngine } from '@synod/raft';

const directory = process.argv[2] ?? '.';
const members = ['a', 'b', 'c'];

// #region files
/** Replaces a file atomically and durably. `serialize` preserves bytes, unlike JSON. */
function store(name, value) {
  fs.writeFileSync(`${directory}/${name}.new`, serialize(value), { flush: true });
  fs.renameSync(`${directory}/${name}.new`, `${directory}/${name}`);
  const folder = fs.openSync(directory);
  fs.fsyncSync(folder);
  fs.closeSync(folder);
}

function load(name) {
  const file = `${directory}/${name}`;
  return fs.existsSync(file) ? deserialize(fs.readFileSync(file)) : undefined;
}
// #endregion files

// #region start
function start(id) {
  const log = new DurableState(load(`${id}.log`));
  log.snapshot = load(`${id}.snapshot`)?.meta;
  const engine = createEngine({ id, members, recovered: log.recover(), retainedEntries: 0 });
  return { id, engine, log, total: 0 };
}
// #endregion start

// #region effects
function execute(node, { save, send: messages, snapshots, committed }) {
  for (const message of messages) send(message);
  if (save !== undefined) {
    node.log.apply(save);
    store(`${node.id}.log`, node.log.recover());
    node.engine.step({ type: 'saved', receipt: save.receipt });
  }
  for (const work of snapshots) {
    if (work.type === 'send') sendSnapshot(node, work);
    else {
      node.total = load(`${node.id}.snapshot`).total;
      node.engine.step({ type: 'applied', through: work.meta.index });
    }
  }
  for (const { index, term, kind, data } of committed) {
    if (kind === 'command') node.total += data[0];
    node.engine.step({ type: 'applied', through: index });
    if (index % 5 === 0) takeSnapshot(node, index, term);
  }
}
// #endregion effects

// #region messages
function send(message) {
  const writer = new ByteWriter();
  codec.encode(message, writer);
  const bytes = writer.take(); // These cross the network. The connection tells the receiver `from` and `to`.
  const received = codec.decode(new ByteReader(bytes), message.from, message.to);
  nodes.get(message.to)?.engine.step({ type: 'receive', message: received });
}
// #endregion messages

// #region snapshots
function takeSnapshot({ id, engine, total }, index, term) {
  const meta = { index, term, membership: engine.status().appliedMembership };
  store(`${id}.snapshot`, { meta, total });
  engine.step({ type: 'snapshotSaved', meta });
}

function sendSnapshot(node, { to, message }) {
  const snapshot = load(`${node.id}.snapshot`);
  const delivered = nodes.has(to);
  if (delivered) {
    // The receiver stores the snapshot before its engine sees the message, and never goes back to an older one.
    if (snapshot.meta.index > (load(`${to}.snapshot`)?.meta.index ?? 0)) store(`${to}.snapshot`, snapshot);
    send(codec.withSnapshot(message, snapshot.meta));
  }
  node.engine.step({ type: 'snapshotSent', peer: to, delivered });
}
// #endregion snapshots

// #region run
function runUntil(isDone) {
  while (!isDone()) {
    for (const node of nodes.values()) {
      node.engine.step({ type: 'tick' });
      for (let effects = node.engine.takeEffects(); effects; effects = node.engine.takeEffects())
        execute(node, effects);
    }
  }
}

const nodes = new Map(['a', 'b'].map((id) => [id, start(id)])); // c is down
const leader = () => [...nodes.values()].find(({ engine }) => engine.status().role === 'leader');
const allHave = (total) => [...nodes.values()].every((node) => node.total === total);
runUntil(() => leader()?.engine.status().appliedIndex >= leader()?.engine.status().lastIndex);
const expected = leader().total + 10;
for (let proposal = 1; proposal <= 10; proposal++)
  leader().engine.step({ type: 'propose', commands: [{ proposal, data: Uint8Array.of(1) }] });
runUntil(() => allHave(expected));

nodes.set('c', start('c')); // The entries that c lacks are discarded, so it gets a snapshot.
runUntil(() => allHave(expected));
for (const { id, total } of nodes.values()) console.log(id, total);
// #endregion run
