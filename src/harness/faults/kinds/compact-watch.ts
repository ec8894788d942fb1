/** The fault `compact-watch`: compacts the history past an instance's watch, which then cannot resume. */

import { once } from "node:events";
import { waitFor } from "../../apps/faults/instances.ts";
import { instanceFault, onUsedLinks } from "../../apps/faults/on-app.ts";
import { drawSender, hasView, leads, ONCE } from "../../apps/faults/ranges.ts";
import { memberOf } from "../../cluster/cluster.ts";
import { FLOOR } from "../../model/consequence.ts";
import { Maintenance } from "../admin/maintenance.ts";
import { FLOOR_TEXT } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { Operator } from "../members/operator.ts";
import { Cut } from "../network/cut.ts";
import { peerLinks } from "../network/links.ts";

const KEY = new TextEncoder().encode("faultline-compact-watch");

export const COMPACT_WATCH: BuiltInFault = instanceFault({
  name: "compact-watch",
  description:
    "Cuts off an application's instance that has a watch, and compacts the whole history just before it reconnects.",
  explains: `${FLOOR_TEXT}, since it compacts the whole history.`,
  compacts: true,
  clusterNeeds: ["etcd-profile"],
  requiresWith: () => ["put.create", "delete.key", "compact.keeps"],
  appRanges: {
    weight: 25,
    durationMs: ONCE,
    // An application that only leads may have no watch, and a fault without effect makes a run inconclusive.
    settings: (draw) => drawSender(draw, "watch", (app) => hasView(app) || !leads(app)),
  },
  async inject(instance, context, store) {
    const { cluster, interrupted } = context;
    await waitFor(() => cluster.trafficOf(instance).watches > 0, `${instance} has no watch`, interrupted);
    const pid = memberOf(cluster, instance)?.pid;
    const operator = new Operator(store);
    const links = (cluster.linkedMembers ?? []).flatMap((to) => [
      ...peerLinks(instance, to),
      ...peerLinks(to, instance),
    ]);
    const cut = new Cut(context, "drop", links);
    return await onUsedLinks(cluster, async () => {
      await cut.place();
      return {
        members: [instance],
        consequence: FLOOR,
        description: "cut off, and the history compacted past its watch",
        async sustain(ended) {
          if (!ended.aborted) await once(ended, "abort");
          if (interrupted.aborted) return;
          // A watch can resume at the compaction revision, so it must be two behind even if nothing else writes.
          const leader = await operator.leader();
          const { kv } = operator.at(leader);
          await kv.put({ key: KEY });
          const { header } = await kv.deleteRange({ key: KEY });
          const maintenance = new Maintenance(store, operator);
          await maintenance.requireCompacted(leader, await maintenance.compact(leader, header?.revision ?? 0));
          cluster.announceCompaction(instance, context.name);
        },
        verifyAtEnd: async () =>
          memberOf(cluster, instance)?.pid === pid
            ? await cut.verify()
            : `${instance} exited, so no watch had to resume`,
      };
    });
  },
});
