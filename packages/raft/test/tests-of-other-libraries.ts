/**
 * Tests of other Raft libraries, and the equivalent scenarios or tests here. Only the names are taken from those
 * libraries. A reference is the name of a file in `scenarios/`, or `FILE: TITLE` with a test file under `packages/` and
 * a part of the title of the test.
 */

/** Name of a test in another library, and references to the equivalent ones here. */
export type Counterpart = readonly [name: string, first: string, ...more: readonly string[]];

/** The tests of one suite. */
export interface Suite {
  /** Name of the library, and location of the tests. */
  readonly title: string;
  readonly counterparts: readonly Counterpart[];
}

const etcdInteractions: Suite = {
  title: 'etcd-io/raft, interaction tests (`testdata/`)',
  counterparts: [
    ['async_storage_writes', 'storage-appends-overlap-saves', 'storage-follower-acknowledges-after-save'],
    ['async_storage_writes_append_aba_race', 'storage-late-receipt'],
    ['campaign', 'election-first'],
    ['campaign_learner_must_vote', 'membership-unaware-voter'],
    ['checkquorum', 'checkquorum-leader-steps-down', 'checkquorum-one-answer-is-enough'],
    [
      'confchange_disable_validation',
      'membership-one-at-a-time',
      'engine-parts/src/memberships.test.ts: a configuration takes effect at the index of its log entry',
    ],
    ['confchange_v1_add_single', 'membership-add-one'],
    ['confchange_v1_remove_leader', 'membership-remove-leader'],
    ['confchange_v1_remove_leader_stepdown', 'membership-remove-leader'],
    ['confchange_v2_add_double_auto', 'membership-joint'],
    ['confchange_v2_add_double_implicit', 'membership-from-one'],
    ['confchange_v2_add_single_auto', 'membership-add-one'],
    ['confchange_v2_add_single_explicit', 'membership-joint', 'membership-joint-recovered'],
    ['confchange_v2_replace_leader', 'membership-replace-leader'],
    ['confchange_v2_replace_leader_stepdown', 'membership-replace-all', 'membership-remove-leader'],
    ['forget_leader', 'election-forget-live-leader'],
    ['forget_leader_prevote_checkquorum', 'election-forget-leader'],
    ['forget_leader_read_only_lease_based', 'lease-forget-leader'],
    ['heartbeat_resp_recovers_from_probing', 'replication-unreachable-idle'],
    ['lagging_commit', 'commit-lagging-follower'],
    ['prevote', 'prevote-behind-refused', 'prevote-dueling'],
    ['prevote_checkquorum', 'prevote-rejoining-node'],
    ['probe_and_replicate', 'replication-figure-7'],
    ['replicate_pause', 'replication-window', 'replication-window-full-of-losses'],
    ['single_node', 'election-single-node'],
    ['slow_follower_after_compaction', 'snapshot-slow-window'],
    ['snapshot_succeed_via_app_resp', 'snapshot-acknowledged-first'],
    ['snapshot_succeed_via_app_resp_behind', 'snapshot-acknowledged-behind'],
  ],
};

const cockroachInteractions: Suite = {
  title: 'cockroachdb/cockroach, Raft interaction tests',
  counterparts: [
    ['leader_step_down_stranded_peer_prevote', 'election-stuck-candidate', 'prevote-mixed-stuck'],
    ['fortification_* (leader leases)', 'lease-voters-wait', 'lease-read', 'lease-runs-out'],
  ],
};

const paperTests: Suite = {
  title: 'etcd-io/raft, `raft_paper_test.go`',
  counterparts: [
    ['FollowerUpdateTermFromMessage', 'election-stale-messages'],
    ['CandidateUpdateTermFromMessage', 'election-candidate-lower-term'],
    ['LeaderUpdateTermFromMessage', 'election-leader-hears-later-term'],
    ['RejectStaleTermMessage', 'election-stale-messages'],
    ['StartAsFollower', 'restart-leader'],
    ['LeaderBcastBeat', 'election-heartbeats'],
    ['FollowerStartElection', 'election-first'],
    ['CandidateStartNewElection', 'election-split-vote'],
    ['LeaderElectionInOneRoundRPC', 'election-five-nodes'],
    ['FollowerVote', 'election-one-vote-a-term'],
    ['CandidateFallback', 'election-candidate-follows-leader'],
    [
      'FollowerElectionTimeoutRandomized',
      'raft/test/elections.test.ts: a node chooses a random election timeout between electionTicks and 2 × electionTicks',
    ],
    ['CandidateElectionTimeoutRandomized', 'election-timeouts-differ'],
    ['FollowersElectionTimeoutNonconflict', 'election-timeouts-differ'],
    ['CandidatesElectionTimeoutNonconflict', 'election-split-vote', 'election-timeouts-differ'],
    ['LeaderStartReplication', 'replication-first-command'],
    ['LeaderCommitEntry', 'replication-first-command'],
    [
      'LeaderAcknowledgeCommit',
      'raft/test/replication.test.ts: a leader needs a majority to commit an entry',
    ],
    ['LeaderCommitPrecedingEntries', 'commit-preceding-entries'],
    ['FollowerCommitEntry', 'commit-lagging-follower', 'replication-first-command'],
    ['FollowerCheckMsgApp', 'replication-fast-backtracking', 'replication-reordered-appends'],
    ['FollowerAppendEntries', 'replication-figure-7', 'replication-short-append-keeps-tail'],
    ['LeaderSyncFollowerLog', 'replication-figure-7'],
    ['VoteRequest', 'election-first', 'storage-candidate-saves-first'],
    ['Voter', 'election-restriction'],
    ['LeaderOnlyCommitsLogFromCurrentTerm', 'commit-figure-8', 'commit-figure-8-own-term'],
  ],
};

const etcdUnitTests: Suite = {
  title: 'etcd-io/raft, `raft_test.go`',
  counterparts: [
    ['DuelingCandidates', 'election-dueling-candidates'],
    ['DuelingPreCandidates', 'prevote-dueling'],
    ['DisruptiveFollower', 'prevote-off-disrupts'],
    ['DisruptiveFollowerPreVote', 'prevote-rejoining-node'],
    ['FreeStuckCandidateWithCheckQuorum', 'election-stuck-candidate'],
    ['LeaderMsgAppSelfAckAfterTermChange', 'storage-receipt-after-new-term', 'storage-late-receipt'],
    ['ReadOnlyForNewLeader', 'read-new-leader'],
    ['ReadOnlyDuplicateRequest', 'read-late-answer', 'read-after-restart'],
    ['LeaderTransferToUpToDateNode', 'transfer-up-to-date'],
    ['LeaderTransferToUpToDateNodeFromFollower', 'transfer-refused'],
    ['LeaderTransferWithCheckQuorum', 'transfer-up-to-date'],
    ['LeaderTransferToSlowFollower', 'transfer-waits-for-log'],
    ['LeaderTransferAfterSnapshot', 'transfer-after-snapshot'],
    ['LeaderTransferToSelf', 'transfer-refused'],
    ['LeaderTransferToNonExistingNode', 'transfer-refused'],
    ['LeaderTransferTimeout', 'transfer-gives-up'],
    [
      'LeaderTransferIgnoreProposal',
      'raft/test/transfer.test.ts: a leader rejects commands during a leadership transfer',
    ],
    ['LeaderTransferReceiveHigherTermVote', 'transfer-later-term'],
    ['LeaderTransferRemoveNode', 'transfer-and-change'],
    ['LeaderTransferDemoteNode', 'transfer-and-change', 'transfer-refused'],
    ['LeaderTransferBack', 'transfer-back'],
    ['LeaderTransferSecondTransferToAnotherNode', 'transfer-twice'],
    ['LeaderTransferSecondTransferToSameNode', 'transfer-twice'],
    ['TransferNonMember', 'transfer-stale-message', 'learner-never-campaigns'],
    ['PreVoteMigrationCanCompleteElection', 'prevote-mixed'],
    ['PreVoteMigrationWithFreeStuckPreCandidate', 'prevote-mixed-stuck'],
    ['ConfChangeV2CheckBeforeCampaign', 'membership-joint-election', 'membership-unaware-voter'],
    ['FastLogRejection', 'replication-fast-backtracking'],
    ['LogReplicationWithReorderedMessage', 'replication-reordered-appends'],
  ],
};

const etcdSmallSuites: Suite = {
  title: 'etcd-io/raft, flow control, snapshots, raw nodes, `confchange/` and `quorum/`',
  counterparts: [
    ['MsgAppFlowControlFull', 'replication-window'],
    ['MsgAppFlowControlMoveForward', 'replication-window', 'replication-repeated-acknowledgement'],
    ['MsgAppFlowControlRecvHeartbeat', 'replication-window-full-of-losses'],
    ['SendingSnapshotSetPendingSnapshot', 'snapshot-slow-follower'],
    ['PendingSnapshotPauseReplication', 'snapshot-pauses-appends'],
    ['SnapshotFailure', 'snapshot-not-delivered'],
    ['SnapshotSucceed', 'snapshot-slow-follower'],
    ['SnapshotAbort', 'snapshot-acknowledged-behind'],
    ['RawNodeBoundedLogGrowthWithPartition', 'replication-backpressure'],
    [
      'RawNodeConsumeReady',
      'testing/src/conformance/engine-suite.ts: the engine returns each effect only once',
    ],
    ['confchange/joint_autoleave', 'membership-joint'],
    ['confchange/joint_idempotency', 'membership-invalid'],
    ['confchange/joint_learners_next', 'membership-demote-leader'],
    ['confchange/joint_safety', 'membership-one-at-a-time', 'membership-invalid'],
    ['confchange/simple_idempotency', 'membership-invalid'],
    ['confchange/simple_promote_demote', 'membership-add-one', 'membership-demote-leader'],
    ['confchange/simple_safety', 'membership-invalid', 'membership-lagging-refused'],
    [
      'confchange/update',
      'raft/test/membership.test.ts: a leader rejects a membership change that reassigns node numbers',
    ],
    [
      'confchange/zero',
      'core/src/log/membership.test.ts: validation rejects an empty or malformed member list',
    ],
    [
      'confchange/quick_test',
      'raft/test/simulation/membership-and-leases.test.ts: change members under crashes and partitions without a violation',
    ],
    [
      'quorum/joint_commit',
      'core/src/engine/quorum.prop.test.ts: reachedByMajority returns the highest index that a quorum has reached',
    ],
    [
      'quorum/joint_vote',
      'core/src/engine/quorum.prop.test.ts: an election stays undecided only while the missing votes can change the result',
    ],
    [
      'quorum/majority_commit',
      'core/src/engine/quorum.prop.test.ts: reachedByMajority returns the highest index that a quorum has reached',
    ],
    [
      'quorum/majority_vote',
      'core/src/engine/quorum.prop.test.ts: an election stays undecided only while the missing votes can change the result',
    ],
  ],
};

const hashicorp: Suite = {
  title: 'hashicorp/raft, `fuzzy/` and `raft_test.go`',
  counterparts: [
    [
      'LeaderPartitions',
      'checkquorum-two-leaders',
      'raft/test/simulation/simulate.test.ts: violates no invariant in twenty runs with all faults, and clients get answers',
    ],
    ['SlowSendVote', 'election-slow-votes'],
    ['SlowRecvVote', 'election-slow-votes'],
    ['AddMembership', 'membership-add-one', 'membership-from-one'],
    ['AddRemoveNodesNotLeader', 'membership-remove-follower', 'membership-joint'],
    ['RemoveLeader', 'membership-remove-leader'],
    ['RemovePartitionedNode', 'membership-removed-while-away'],
    [
      'FuzzyLeadershipTransfer',
      'raft/test/simulation/membership-and-leases.test.ts: change members under crashes and partitions without a violation',
    ],
    ['VerifyLeader_PartialConnect', 'read-partly-connected'],
    ['PreVoteAvoidElectionWithPartition', 'prevote-rejoining-node'],
    ['ClusterCanRegainStability_WhenNonVoterWithHigherTermJoin', 'learner-later-term'],
    ['LeadershipTransferToBehindServer', 'transfer-waits-for-log'],
  ],
};

/** All suites. */
export const suites: readonly Suite[] = [
  etcdInteractions,
  cockroachInteractions,
  paperTests,
  etcdUnitTests,
  etcdSmallSuites,
  hashicorp,
];
