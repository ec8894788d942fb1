# etcd issue 20693: before its first compaction, a member accepts a watch from revision -1.
#
# All watches that are behind catch up from one read, which starts at the oldest of their revisions. A read from -1
# finds nothing, and the member then takes them all to be up to date.
name: etcd-20693
description: Watches from the past run beside one from revision -1; they must miss no event.
target: etcd@3.6.4
members: 1
api: { ratePerSecond: 60, mix: { put: 2, watch-past: 1 }, edgeValues: true }
phases:
  - { name: watched, open: { ratePerSecond: 10 }, duration: 10s, mix: { put: 1 } }
checks: [watch]
