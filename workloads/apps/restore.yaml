# The corrected cache and worker survive a restore with a revision bump. With --set faults.0.restore.bump=false, the
# cache still notices the restore and loads its keys again, but the worker's fencing token falls.
name: apps-restore
description: Restores a backup under the corrected cache and worker, with a revision bump. Needs --trust.
members: 1
apps:
  - name: cache
    command: [node, cache-fixed.mjs]
    view: { prefix: orders/, snapshot: { event: ^loaded$ }, put: { event: ^put$ }, delete: { event: ^delete$ }, within: 3s }
  - name: worker
    command: [node, worker-fixed.mjs]
    count: 2
    keys: worker/
    leads: { from: '^leading with token (?<token>\d+)', until: ^stepped down, token: token }
keys: { count: 5 }
phases:
  # The load raises the revision quickly before the restore, and slowly after it.
  - { name: disaster, open: { ratePerSecond: 60 }, duration: 10s, mix: { put: 1 } }
  - { name: restored, open: { ratePerSecond: 3 }, duration: 12s, mix: { put: 1, get-linearizable: 1 } }
faults:
  - { restore: { age: 7s, bump: true }, phase: disaster, at: 1s, duration: 8s }
  # These give the worker a token that is newer than the backup.
  - { revoke-lease: { app: worker, member: holder }, phase: disaster, at: 3s, duration: 500ms, name: first }
  - { revoke-lease: { app: worker, member: holder }, phase: disaster, at: 6s, duration: 500ms, name: second }
