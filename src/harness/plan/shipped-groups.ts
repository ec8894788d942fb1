/** Groups the shipped plans by what a user wants them for. */

interface PlanGroup {
  /** The value of `group` in `faultline plans --json`. */
  readonly name: string;
  readonly title: string;
  /** The names of its plans, in the order to try them. One that ends in "/" stands for all plans in that folder. */
  readonly plans: readonly string[];
}

export const STARTER_GROUP: PlanGroup = {
  name: "start",
  title: "Start here",
  plans: ["read-heavy", "quickstart", "trial", "steady", "faults", "kubernetes"],
};

export const BUG_GROUP: PlanGroup = { name: "bugs", title: "Reproduce a known bug", plans: ["bugs/"] };

export const PLAN_GROUPS: readonly PlanGroup[] = [
  STARTER_GROUP,
  {
    name: "performance",
    title: "Measure performance",
    plans: [
      "reads",
      "writes",
      "mixed",
      "classes",
      "paired",
      "costs",
      "clients",
      "objects",
      "ranges",
      "large-values",
      "watch-fan-out",
      "lease-churn",
      "connection-storm",
      "latency",
      "regions",
    ],
  },
  {
    name: "faults",
    title: "Test partitions, crashes and damaged disks",
    plans: [
      "short",
      "safety",
      "failover",
      "partial-partition",
      "five-members",
      "elections",
      "pauses",
      "crashes",
      "durability",
      "interruptions",
      "power",
      "corruption",
      "failpoints",
      "soak",
    ],
  },
  {
    name: "api",
    title: "Test more of the API under faults",
    plans: ["api", "locks", "recipes", "users", "permissions", "v2"],
  },
  {
    name: "operations",
    title: "Rehearse operations and incidents",
    plans: [
      "upgrade",
      "upgrade-aged",
      "maintenance",
      "restore",
      "growth",
      "operations",
      "operators",
      "relist-storm",
      "pod-storm",
    ],
  },
  { name: "apps", title: "Test an application", plans: ["apps/"] },
  BUG_GROUP,
];

/** Those of `all` that are in the group, in its order. */
export function plansIn<Plan extends { readonly name: string }>(group: PlanGroup, all: readonly Plan[]): Plan[] {
  return group.plans.flatMap((entry) =>
    all.filter(({ name }) => (entry.endsWith("/") ? name.startsWith(entry) : name === entry)),
  );
}

/** The groups that have plans. A last one has those that a user has added to the folder. */
export function groupPlans<Plan extends { readonly name: string }>(
  all: readonly Plan[],
): readonly { readonly name: string; readonly title: string; readonly plans: readonly Plan[] }[] {
  const groups = PLAN_GROUPS.map((group) => ({ ...group, plans: plansIn(group, all) }));
  const others = all.filter((plan) => !groups.some(({ plans }) => plans.includes(plan)));
  return [...groups, { name: "other", title: "Other plans", plans: others }].filter(({ plans }) => plans.length > 0);
}
