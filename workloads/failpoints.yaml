# Failpoints of etcd's robustness tests, one in each phase: 27 panics and 4 sleeps. For Go etcd, add
# --target etcd@3.7.5+failpoints. The points that need a snapshot are spread out, because a Go etcd leader keeps its log
# for 30 s after it has sent one. A list has one point for a blocking defragmentation, and one for a non-blocking one.
name: failpoints
description: A member panics or sleeps at each failpoint in turn; nothing may be lost, and it must come back.
x-load: &load { open: { ratePerSecond: 100 }, duration: 3s, mix: { put: 4, get-linearizable: 3, delete: 1 } }
x-times: &times { at: 1500ms, duration: 1s }
phases:
  - { <<: *load, name: raft-before-save-snap }
  - { <<: *load, name: before-commit }
  - { <<: *load, name: after-commit }
  - { <<: *load, name: commit-before-pre-commit-hook }
  - { <<: *load, name: commit-after-pre-commit-hook }
  - { <<: *load, name: before-start-db-txn }
  - { <<: *load, name: raft-after-save-snap }
  - { <<: *load, name: after-start-db-txn }
  - { <<: *load, name: before-writeback-buf }
  - { <<: *load, name: after-writeback-buf }
  - { <<: *load, name: raft-before-save }
  - { <<: *load, name: raft-after-save }
  - { <<: *load, name: raft-before-apply-snap }
  - { <<: *load, name: raft-before-leader-send }
  - { <<: *load, name: raft-before-follower-send }
  - { <<: *load, name: compact-before-commit-scheduled-compact }
  - { <<: *load, name: compact-after-commit-scheduled-compact }
  - { <<: *load, name: compact-before-set-finished-compact }
  - { <<: *load, name: raft-after-apply-snap }
  - { <<: *load, name: compact-after-set-finished-compact }
  - { <<: *load, name: compact-before-commit-batch }
  - { <<: *load, name: compact-after-commit-batch }
  - { <<: *load, name: defrag-before-copy }
  - { <<: *load, name: defrag-before-catchup }
  - { <<: *load, name: defrag-before-rename }
  - { <<: *load, name: raft-after-wal-release }
  - { <<: *load, name: sleep-raft-before-save }
  - { <<: *load, name: sleep-raft-after-save }
  - { <<: *load, name: sleep-before-send-watch-response }
  - { <<: *load, name: sleep-before-apply-one-conf-change }
  - { <<: *load, name: apply-before-open-snapshot }
faults:
  - { <<: *times, phase: raft-before-save-snap, failpoint: { point: raftBeforeSaveSnap } }
  - { <<: *times, phase: before-commit, failpoint: { point: beforeCommit } }
  - { <<: *times, phase: after-commit, failpoint: { point: afterCommit } }
  - { <<: *times, phase: commit-before-pre-commit-hook, failpoint: { point: commitBeforePreCommitHook } }
  - { <<: *times, phase: commit-after-pre-commit-hook, failpoint: { point: commitAfterPreCommitHook } }
  - { <<: *times, phase: before-start-db-txn, failpoint: { point: beforeStartDBTxn } }
  - { <<: *times, phase: raft-after-save-snap, failpoint: { point: raftAfterSaveSnap } }
  - { <<: *times, phase: after-start-db-txn, failpoint: { point: afterStartDBTxn } }
  - { <<: *times, phase: before-writeback-buf, failpoint: { point: beforeWritebackBuf } }
  - { <<: *times, phase: after-writeback-buf, failpoint: { point: afterWritebackBuf } }
  - { <<: *times, phase: raft-before-save, failpoint: { point: raftBeforeSave } }
  - { <<: *times, phase: raft-after-save, failpoint: { point: raftAfterSave } }
  - { <<: *times, phase: raft-before-apply-snap, failpoint: { point: raftBeforeApplySnap } }
  - { <<: *times, phase: raft-before-leader-send, failpoint: { point: raftBeforeLeaderSend } }
  - { <<: *times, phase: raft-before-follower-send, failpoint: { point: raftBeforeFollowerSend } }
  - { <<: *times, phase: compact-before-commit-scheduled-compact, failpoint: { point: compactBeforeCommitScheduledCompact } }
  - { <<: *times, phase: compact-after-commit-scheduled-compact, failpoint: { point: compactAfterCommitScheduledCompact } }
  - { <<: *times, phase: compact-before-set-finished-compact, failpoint: { point: compactBeforeSetFinishedCompact } }
  - { <<: *times, phase: raft-after-apply-snap, failpoint: { point: raftAfterApplySnap } }
  - { <<: *times, phase: compact-after-set-finished-compact, failpoint: { point: compactAfterSetFinishedCompact } }
  - { <<: *times, phase: compact-before-commit-batch, failpoint: { point: compactBeforeCommitBatch } }
  - { <<: *times, phase: compact-after-commit-batch, failpoint: { point: compactAfterCommitBatch } }
  - { <<: *times, name: failpoint-copy, phase: defrag-before-copy, failpoint: { point: [defragBeforeCopy, defragNonBlockBeforeCopy] } }
  - { <<: *times, name: failpoint-catchup, phase: defrag-before-catchup, failpoint: { point: [defragBeforeCopy, defragNonBlockBeforeCatchup] } }
  - { <<: *times, phase: defrag-before-rename, failpoint: { point: defragBeforeRename } }
  - { <<: *times, phase: raft-after-wal-release, failpoint: { point: raftAfterWALRelease } }
  - { <<: *times, phase: sleep-raft-before-save, failpoint: { point: raftBeforeSave, sleep: 1s } }
  - { <<: *times, phase: sleep-raft-after-save, failpoint: { point: raftAfterSave, sleep: 1s } }
  - { <<: *times, phase: sleep-before-send-watch-response, failpoint: { point: beforeSendWatchResponse, sleep: 1s } }
  - { <<: *times, phase: sleep-before-apply-one-conf-change, failpoint: { point: beforeApplyOneConfChange, sleep: 1s } }
  - { <<: *times, phase: apply-before-open-snapshot, failpoint: { point: applyBeforeOpenSnapshot } }
