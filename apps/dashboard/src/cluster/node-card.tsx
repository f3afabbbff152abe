/**
 * Card of one node: its role and the reason for it, its log, the replication progress of its peers, and buttons to pause,
 * kill and restart it.
 */

import type { EngineStatus, PeerProgress } from '@synod/core';
import { useEffect, useState } from 'preact/hooks';
import { displayedStateOf, RoleMark, stateLabels } from '../components/marks.js';
import { formatBytes, formatCount, formatDuration, formatTerm } from '../formatting.js';
import { leaderOf, linkBetween } from '../gateway/cluster-view.js';
import type { ClusterDocument, Finding, NodeViewDocument } from '../gateway/documents.js';
import type { FaultControl } from './fault-bar.js';
import { LogStrip, type LogWindow } from './log-strip.js';
import { FindingBadge } from './verdict-banner.js';

interface NodeCardProperties {
  readonly node: NodeViewDocument;
  readonly cluster: ClusterDocument;
  readonly logWindow: LogWindow;
  readonly findings: readonly Finding[];
  readonly control: FaultControl;
}

/** The card of one node. */
export function NodeCard({ node, cluster, logWindow, findings, control }: NodeCardProperties) {
  const status = node.status?.engine;
  const displayedState = displayedStateOf(node, control.active, findings);
  const ownFindings = findings.filter(
    ({ nodes }) => node.reachable && nodes.length === 1 && nodes[0] === node.id,
  );
  const isOutdated = displayedState === 'leader' && cluster.leader !== node.id;
  return (
    <li
      class={`node is-${displayedState} ${isOutdated ? 'is-outdated' : ''}`}
      data-node={node.id}
      data-state={displayedState}
    >
      <div class="node-head">
        <RoleMark displayedState={displayedState} />
        <h3>{node.id}</h3>
        <span class="role">
          {isOutdated
            ? `Leader of an old ${status?.kind === 'paxos' ? 'ballot' : 'term'}`
            : stateLabels[displayedState]}
        </span>
        {ownFindings.map((finding) => (
          <FindingBadge key={finding.code} finding={finding} />
        ))}
        {status !== undefined && <span class="term">{formatTerm(status.kind, status.term)}</span>}
      </div>
      <p class="why">
        {displayedState === 'paused' ? 'Its process exists but does not run.' : explain(node, ownFindings)}
      </p>
      {status !== undefined && (
        <>
          <LogStrip status={status} shown={logWindow} />
          <Indexes status={status} />
          {/* Same height as on the leader's card, so that cards keep their size when the leader changes. */}
          <div class="peers-frame" style={{ '--rows': cluster.nodes.length - 1 }}>
            {displayedState === 'leader' ? (
              <Peers node={node} status={status} cluster={cluster} />
            ) : (
              <Following node={node} cluster={cluster} />
            )}
          </div>
        </>
      )}
      <div class="node-foot">
        <span class="process">{describeProcess(node)}</span>
        {cluster.gateway.faultsEnabled && node.process !== undefined && (
          <FaultButtons node={node} control={control} />
        )}
      </div>
    </li>
  );
}

function explain(node: NodeViewDocument, findings: readonly Finding[]): string {
  const diverged = findings.find(({ code }) => code === 'STATE_DIVERGED');
  if (diverged !== undefined) return `${diverged.cause} ${diverged.next}`;
  if (!node.reachable && node.process?.state === 'stopped') {
    // The first line has the error and the advice. Causes or a stack trace follow it.
    return sentence(node.process.exit?.message.split('\n')[0] ?? 'its process has ended');
  }
  if (!node.reachable && node.process?.state === 'starting')
    return 'Its process has started and does not respond yet.';
  if (!node.reachable) return sentence(node.reason ?? 'it does not respond');
  const { state, replica, engine } = node.status ?? {};
  if (state !== 'running') return sentence(node.reason ?? 'it is not part of the cluster yet');
  // The replica's explanation adds what the engine cannot know, such as a full disk.
  return sentence(String(replica?.explanation ?? engine?.explanation ?? 'no details available'));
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

function Peers({
  node,
  status,
  cluster,
}: Pick<NodeCardProperties, 'node' | 'cluster'> & { readonly status: EngineStatus }) {
  return (
    <ul class="peers" aria-label="Replication progress of the peers">
      {status.peers.map((peer) => (
        <PeerLine
          key={peer.id}
          label={peer.id}
          peer={peer}
          lastIndex={status.lastIndex}
          isCutOff={isCutOff(node, peer.id, cluster)}
        />
      ))}
    </ul>
  );
}

function Following({
  node,
  cluster,
}: {
  readonly node: NodeViewDocument;
  readonly cluster: ClusterDocument;
}) {
  const leader = leaderOf(cluster);
  const progress = leader?.peers.find((peer) => peer.id === node.id);
  const isFollowing =
    leader !== undefined && progress !== undefined && node.status?.engine?.leader === leader.id;
  return (
    <ul class="peers" aria-label="Leader that this node follows">
      {isFollowing && node.reachable ? (
        <PeerLine
          label={describeRole(node)}
          peer={progress}
          lastIndex={leader.lastIndex}
          isCutOff={isCutOff(node, leader.id, cluster)}
          isBrief
        />
      ) : (
        <li class="peer">{describeRole(node)}</li>
      )}
    </ul>
  );
}

function isCutOff(node: NodeViewDocument, peer: string, { nodes }: ClusterDocument): boolean {
  return nodes.some((other) => other.id === peer && linkBetween(node, other).quality === 'broken');
}

function describeRole({ reachable, status }: NodeViewDocument): string {
  const { role, kind, term, leader } = status?.engine ?? {};
  if (!reachable && role === 'leader') return `Was leader in ${formatTerm(kind, term)}`;
  if (leader === undefined) return reachable ? 'No leader' : 'Had no leader';
  return `${reachable ? 'Follows' : 'Followed'} ${leader}`;
}

const barEntries = 64;

interface PeerLineProperties {
  readonly label: string;
  readonly peer: PeerProgress;
  /** Last index of the leader's log. */
  readonly lastIndex: number;
  /** Whether the link is broken, so that the leader's knowledge of the peer's log may be wrong. */
  readonly isCutOff: boolean;
  /** Whether to omit the indexes. */
  readonly isBrief?: boolean;
}

// Shows a peer's replication progress. The bar covers only the newest entries of the leader, so that a lag is visible
// regardless of the length of the log.
function PeerLine({ label, peer, lastIndex, isCutOff, isBrief = false }: PeerLineProperties) {
  const behind = Math.max(0, lastIndex - peer.matchIndex);
  const span = Math.max(1, Math.min(barEntries, lastIndex));
  const filled = isCutOff ? 0 : Math.max(0, 1 - behind / span);
  return (
    <li class="peer">
      <span class="peer-id">{label}</span>
      <svg
        class={`peer-bar is-${peer.state}`}
        viewBox="0 0 100 6"
        preserveAspectRatio="none"
        aria-hidden="true"
      >
        <rect class="peer-track" width="100" height="6" rx="1" />
        <rect class="peer-fill" width={filled * 100} height="6" rx="1" />
      </svg>
      <span class="peer-text">
        {isCutOff ? 'not connected' : describeLag(peer, behind)}
        {!isBrief && (
          <span class="peer-more">
            {' '}
            · {peer.state} · match {formatCount(peer.matchIndex)} · next {formatCount(peer.nextIndex)}
          </span>
        )}
      </span>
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
  const disk = freeBytes === undefined ? '' : ` · ${formatBytes(freeBytes)} free`;
  return `pid ${status.pid} · up ${formatDuration(status.uptimeMs)}${disk}`;
}

// A kill needs no confirmation, because the node can be restarted and no committed entry is lost.
function FaultButtons({ node, control }: Pick<NodeCardProperties, 'node' | 'control'>) {
  const isUp = node.process?.state !== 'stopped';
  const [pendingFault, setPendingFault] = useState<'kill' | 'restart'>();
  useEffect(() => setPendingFault(undefined), [isUp, node.process?.startedAtMs, control.problem]);
  const onFault = (fault: 'kill' | 'restart'): void => {
    setPendingFault(fault);
    void control.killOrRestart(node.id, fault);
  };
  const pause = control.active.find(({ id }) => id === `pause-${node.id}`);
  const pauseLabel = pause === undefined ? 'Pause' : 'Resume';
  return (
    <span class="switch">
      <button
        type="button"
        class={pause === undefined ? '' : 'is-primary'}
        disabled={!isUp}
        aria-label={`${pauseLabel} ${node.id}`}
        title="Stops or continues the process, like kill -STOP and kill -CONT."
        onClick={() =>
          void (pause === undefined
            ? control.inject({ type: 'pause', nodes: [node.id] })
            : control.heal(pause.id))
        }
      >
        {pauseLabel}
      </button>
      <button
        type="button"
        class="is-kill"
        disabled={!isUp || pendingFault !== undefined}
        aria-label={`Kill ${node.id}`}
        title="Ends the process immediately, like kill -9. Use Restart to start it again."
        onClick={() => onFault('kill')}
      >
        {pendingFault === 'kill' ? 'Killing…' : 'Kill'}
      </button>
      <button
        type="button"
        class={isUp ? '' : 'is-primary'}
        disabled={isUp || pendingFault !== undefined}
        aria-label={`Restart ${node.id}`}
        title="Starts the process again with the same data."
        onClick={() => onFault('restart')}
      >
        {pendingFault === 'restart' ? 'Starting…' : 'Restart'}
      </button>
    </span>
  );
}
