/**
 * Card of one node: its role and the reason for it, its copy of a key, its log, the replication progress of its peers,
 * and buttons to cut it off, pause, kill and restart it.
 */

import type { EngineStatus, PeerProgress } from '@synod/core';
import { Button, onSingleClick } from '../components/button.js';
import { ScrollBox } from '../components/containers.js';
import { Refusal } from '../components/fields.js';
import { displayedStateOf, RoleMark, stateLabels } from '../components/marks.js';
import { WholeText } from '../components/whole-text.js';
import { formatBallots, formatBytes, formatCount, formatDuration, formatTerm } from '../formatting.js';
import { linkBetween } from '../gateway/cluster-view.js';
import type { ClusterDocument, Finding, NodeViewDocument } from '../gateway/documents.js';
import { type FaultControl, ProcessButton } from './fault-bar.js';
import { isOutOfDate, type KeyCopies } from './key-copies.js';
import { LogStrip, type LogWindow } from './log-strip.js';
import { FindingBadge } from './verdict-banner.js';

interface NodeCardProperties {
  readonly node: NodeViewDocument;
  readonly cluster: ClusterDocument;
  readonly logWindow: LogWindow;
  /** Absent if the nodes serve no keys. */
  readonly copies: KeyCopies | undefined;
  readonly findings: readonly Finding[];
  readonly control: FaultControl;
  /** Whether the gateway does not respond. */
  readonly isLost: boolean;
}

/** The card of one node. */
export function NodeCard({
  node,
  cluster,
  logWindow,
  copies,
  findings,
  control,
  isLost,
}: NodeCardProperties) {
  const status = node.status?.engine;
  const displayedState = displayedStateOf(node, control.active, findings);
  const ownFindings = findings.filter(
    ({ nodes, isPast }) => !isPast && node.reachable && nodes.length === 1 && nodes[0] === node.id,
  );
  const isOutdated = displayedState === 'leader' && cluster.leader !== node.id;
  const isLastKnown = isLost || !node.reachable || displayedState === 'paused';
  const isPartitioned = control.partitioned.includes(node.id);
  return (
    <li
      class={`node is-${displayedState} ${isOutdated ? 'is-outdated' : ''} ${isPartitioned ? 'is-cut-off' : ''}`}
      data-node={node.id}
      data-state={displayedState}
    >
      <div class="node-body" style={{ '--rows': cluster.nodes.length - 1 }}>
        <div class="node-head">
          <RoleMark displayedState={displayedState} />
          <h3 id={`node-${node.id}-title`}>{node.id}</h3>
          <span class="role">
            {isOutdated
              ? `Leader of an old ${status?.kind === 'paxos' ? 'ballot' : 'term'}`
              : stateLabels[displayedState]}
          </span>
          {ownFindings.map((finding) => (
            <FindingBadge key={finding.code} finding={finding} />
          ))}
          {status !== undefined && (
            <span class="term">
              {isLastKnown && <em>last known: </em>}
              {formatTerm(status.kind, status.term)}
            </span>
          )}
        </div>
        {copies !== undefined && <Copy id={node.id} copies={copies} />}
        {status !== undefined && <LogStrip status={status} shown={logWindow} />}
        {status !== undefined && <Indexes status={status} />}
        <ScrollBox labelledBy={`node-${node.id}-title`}>
          <p class="why">
            {displayedState === 'paused'
              ? 'Its process exists but does not run.'
              : explain(node, ownFindings)}
          </p>
          {displayedState === 'leader' && (
            <ul class="peers" aria-label="Replication">
              {status?.peers.map((peer) => (
                <PeerLine
                  key={peer.id}
                  peer={peer}
                  lastIndex={status.lastIndex}
                  isCutOff={isCutOff(node, peer.id, cluster)}
                />
              ))}
            </ul>
          )}
        </ScrollBox>
      </div>
      <div class="node-foot">
        <WholeText class="process" title="Process" text={describeProcess(node)} isProse />
        {cluster.gateway.faultsEnabled && node.process !== undefined && (
          <span class="toolbar">
            <CutOffButton node={node} control={control} />
            <PauseButton node={node} control={control} />
            <ProcessButton id={node.id} process={node.process} control={control} />
          </span>
        )}
        <Refusal problem={control.problem} />
      </div>
    </li>
  );
}

function Copy({ id, copies }: { readonly id: string; readonly copies: KeyCopies }) {
  const copy = copies.byNode.get(id);
  const isOld = copy !== undefined && isOutOfDate(copy, copies);
  return (
    <p class={`copy ${isOld ? 'is-out-of-date' : ''}`}>
      <WholeText class="copy-key" title="Key" text={copies.key} />:{' '}
      {copy === undefined || copy.isDescription ? (
        <em class="copy-value">{copy?.text ?? copies.refusal ?? 'unknown'}</em>
      ) : (
        <WholeText class="copy-value" title={`Value on ${id}`} text={copy.text} />
      )}{' '}
      {(isOld || copy?.isLastKnown) && <span class="copy-state">{isOld ? 'out of date' : 'last known'}</span>}
    </p>
  );
}

function explain(node: NodeViewDocument, findings: readonly Finding[]): string {
  const diverged = findings.find(({ code }) => code === 'STATE_DIVERGED' || code === 'STATE_DISPUTED');
  if (diverged !== undefined) return `${diverged.cause} ${diverged.next}`;
  if (!node.reachable && node.process?.state === 'stopped') {
    // Show only the first line, which has the error and any advice. The rest lists causes or a stack trace.
    return sentence(node.process.exit?.message.split('\n')[0] ?? 'its process has ended');
  }
  if (!node.reachable && node.process?.state === 'starting')
    return 'Its process has started and does not respond yet.';
  if (!node.reachable) return sentence(node.reason ?? 'it does not respond');
  const { state, replica, engine } = node.status ?? {};
  if (state !== 'running') return sentence(node.reason ?? 'it is not part of the cluster yet');
  // Prefer `replica.explanation`: it also covers problems outside of the consensus engine, such as a full disk.
  const explanation = String(replica?.explanation ?? engine?.explanation ?? 'no details available');
  return sentence(formatBallots(explanation));
}

function sentence(words: string): string {
  const capitalized = words.charAt(0).toUpperCase() + words.slice(1);
  return /[.!?…]$/.test(capitalized) ? capitalized : `${capitalized}.`;
}

function Indexes({ status }: { readonly status: EngineStatus }) {
  const indexes = [
    { name: 'commit', index: status.commitIndex },
    { name: 'applied', index: status.appliedIndex },
    { name: 'last', index: status.lastIndex },
    { name: 'snapshot', index: status.snapshot.index },
  ];
  return (
    <dl class="indexes">
      {indexes.map(({ name, index }) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{name === 'snapshot' && index === 0 ? 'none' : formatCount(index)}</dd>
        </div>
      ))}
    </dl>
  );
}

function isCutOff(node: NodeViewDocument, peer: string, { nodes }: ClusterDocument): boolean {
  return nodes.some((other) => other.id === peer && linkBetween(node, other).quality === 'broken');
}

const barEntries = 64;

interface PeerLineProperties {
  readonly peer: PeerProgress;
  /** Last index of the leader's log. */
  readonly lastIndex: number;
  /** Whether the link is broken, so that the leader's knowledge of the peer's log may be wrong. */
  readonly isCutOff: boolean;
}

// Shows a peer's replication progress. The bar covers only the newest entries of the leader, so that a lag is visible
// regardless of the length of the log.
function PeerLine({ peer, lastIndex, isCutOff }: PeerLineProperties) {
  const behind = Math.max(0, lastIndex - peer.matchIndex);
  const span = Math.max(1, Math.min(barEntries, lastIndex));
  const filled = isCutOff ? 0 : Math.max(0, 1 - behind / span);
  return (
    <li class="peer">
      {peer.id}
      <span class={`share-bar is-${peer.state}`} style={{ '--share': `${100 * filled}%` }} />
      <WholeText
        title={`Replication to ${peer.id}`}
        text={`${isCutOff ? 'not connected' : describeLag(peer, behind)} · ${peer.state} · match ${formatCount(peer.matchIndex)} · next ${formatCount(peer.nextIndex)}`}
        isProse
      />
    </li>
  );
}

// A new leader does not know a peer's log until the peer has answered. Until then, match index 0 does not mean that the
// peer lacks all entries.
function describeLag(peer: PeerProgress, behind: number): string {
  if (behind === 0) return 'up to date';
  if (peer.state === 'probe' && peer.matchIndex === 0) return 'no response yet';
  return `${formatCount(behind)} behind`;
}

function describeProcess({ reachable, url, process, status }: NodeViewDocument): string {
  if (!reachable || status === undefined) return process?.state === 'starting' ? `pid ${process.pid}` : url;
  const freeBytes = status.signals?.disk.freeBytes;
  // Non-breaking spaces keep the free space on one line if the text wraps.
  const disk = freeBytes === undefined ? '' : ` · ${formatBytes(freeBytes).replace(' ', '\u00a0')}\u00a0free`;
  return `pid ${status.pid} · up ${formatDuration(status.uptimeMs)}${disk}`;
}

function CutOffButton({ node, control }: Pick<NodeCardProperties, 'node' | 'control'>) {
  const isPartitioned = control.partitioned.includes(node.id);
  const label = isPartitioned ? 'Reconnect' : 'Cut off';
  return (
    <button
      type="button"
      class={`cut-off ${isPartitioned ? 'is-primary' : ''}`}
      aria-label={`${label} ${node.id}`}
      title="Moves the node to the other side of a network partition. Nodes that are cut off still reach each other."
      onClick={onSingleClick(() => control.setPartitioned(node.id, !isPartitioned))}
    >
      {label}
    </button>
  );
}

function PauseButton({ node, control }: Pick<NodeCardProperties, 'node' | 'control'>) {
  const pause = control.active.find(({ id }) => id === `pause-${node.id}`);
  const pauseLabel = pause === undefined ? 'Pause' : 'Resume';
  return (
    <Button
      class={pause === undefined ? '' : 'is-primary'}
      isDisabled={node.process?.state === 'stopped'}
      aria-label={`${pauseLabel} ${node.id}`}
      title="Stops or continues the process, like kill -STOP and kill -CONT."
      onClick={onSingleClick(() =>
        pause === undefined ? control.inject({ type: 'pause', nodes: [node.id] }) : control.heal(pause.id),
      )}
    >
      {pauseLabel}
    </Button>
  );
}
