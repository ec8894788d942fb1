import { z } from "zod";
import { MEMBERS_MAX } from "../../model/plan.ts";
import { asksFor } from "../../plan/checks.ts";
import { duration } from "../../plan/duration.ts";
import { ApiServer, type KubernetesPlan } from "../api-server.ts";
import type { LoadMember, WorkloadKind } from "../kind.ts";

/** Of one list every time: what an API server lists is kept whole. */
const LISTED_KEYS_MAX = 5000;
const LIST_MIN_MS = 50;

const settings: z.ZodType<KubernetesPlan> = z
  .strictObject({
    apiServers: z.int().min(1).max(MEMBERS_MAX),
    pageKeys: z.int().min(1).max(LISTED_KEYS_MAX),
    listEvery: duration,
    compactEvery: duration,
    keysPerLease: z.int().min(1).max(100_000),
  })
  .transform(({ listEvery, compactEvery, ...rest }, context): KubernetesPlan => {
    for (const [name, ms] of Object.entries({ listEvery, compactEvery }))
      if (ms < LIST_MIN_MS) context.addIssue({ code: "custom", path: [name], message: `at least ${LIST_MIN_MS}ms` });
    return { ...rest, listEveryMs: listEvery, compactEveryMs: compactEvery };
  });

export const KUBERNETES: WorkloadKind<KubernetesPlan> = {
  name: "kubernetes",
  description: "API servers of Kubernetes, which list, count, ask for progress and compact while the phases run.",
  settings,
  // It compacts, and that takes the history of everybody's keys.
  requires: ["own-cluster"],
  // What they agree on compaction by: Kubernetes' `compact_rev_key`.
  recordsAllWrites: true,
  reservedKeys: 1,
  validate(_, plan) {
    const { count } = plan.keys;
    const message = `API servers list all keys, and agree by the last one: 2 to ${LISTED_KEYS_MAX} of them`;
    return [
      ...(count < 2 || count > LISTED_KEYS_MAX ? [{ path: ["keys", "count"], message }] : []),
      ...(asksFor(plan, "rewrite")
        ? [{ path: ["kubernetes"], message: "a `rewrite` deletes the key by which API servers agree" }]
        : []),
    ];
  },
  async open(plan, context) {
    const { members, prng, watchers, nowNs, onEvent } = context;
    // They are not waited for: without a connection they do nothing.
    const apiServers = Array.from({ length: plan.apiServers }, (_, index) => {
      const place = index % members.length;
      const { name, address, scheme = "http" } = members[place] as LoadMember;
      return new ApiServer({
        ...context,
        plan,
        index,
        member: name,
        client: place,
        // To compact is for those who may do everything.
        link: { ...context, address, scheme, prng: prng.fork(), login: context.operator },
        watcher: watchers[place] ?? null,
        note: (text) => onEvent({ atNs: nowNs(), kind: "note", text }),
      });
    });
    return {
      during: async (phase, ended) => void (await Promise.all(apiServers.map((one) => one.run(phase, ended)))),
      close: () => {
        for (const apiServer of apiServers) apiServer.close();
      },
    };
  },
};
