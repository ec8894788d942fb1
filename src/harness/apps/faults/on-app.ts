/** Directs faults at an application, whose instances are a cluster of their own with their own proxies. */
import { assert } from "../../../base/assert.ts";
import { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import type { BuiltInFault, FaultContext, StatedFault } from "../../faults/fault.ts";
import { memberText } from "../../faults/members/choose.ts";
import type { Plan } from "../../model/plan.ts";
import type { ValidationError } from "../../plan/text.ts";
import type { AppCluster } from "../cluster/applications.ts";
import {
  chooseInstance,
  type InstanceSettings,
  instanceErrors,
  instanceSettings,
  isInstanceChoice,
} from "./instances.ts";

type AppContext = FaultContext & { readonly cluster: AppCluster };
type Settings = Readonly<Record<string, unknown>> & { readonly app?: string | undefined };

function appContext(context: FaultContext, app: string): AppContext {
  assert(context.apps !== undefined, "a validated plan has the applications that its faults name", { app });
  const cluster = context.apps.clusterOf(app);
  return {
    ...context,
    cluster,
    topology: undefined,
    proxy: "embedded",
    toxiproxy: new ToxiproxyClient(cluster.proxyUrl),
  };
}

/** Makes a fault of members, whose setting `key` selects them, act on instances if its settings have `app`. */
export function alsoOnApps(kind: BuiltInFault, affects: "process" | "links", key = "member"): BuiltInFault<Settings> {
  const errorsOf = (settings: Settings, plan: Plan): readonly ValidationError[] => {
    const { app, [key]: choice } = settings;
    if (app === undefined)
      return isInstanceChoice(choice)
        ? [{ path: [key], message: "requires `app`" }]
        : (kind.validate?.(settings, plan) ?? []);
    if (affects === "process" && plan.apps?.some(({ name, command }) => name === app && command === undefined))
      return [{ path: ["app"], message: `${app} has no \`command\`, and so no process` }];
    return instanceErrors(app, key, choice === "all" || choice === null ? [] : [choice].flat(), plan);
  };
  return {
    ...(kind as BuiltInFault<Settings>),
    minMembers: (settings) => (settings.app === undefined ? (kind.minMembers?.(settings) ?? 1) : 1),
    validate: errorsOf,
    async inject(settings, outer) {
      if (settings.app === undefined) return await kind.inject(settings, outer);
      const context = appContext(outer, settings.app);
      const { cluster, prng, interrupted } = context;
      // Killing all instances has no effect unless one is running.
      if (settings[key] === "all") await chooseInstance("random", cluster, prng, interrupted);
      const inject = (): Promise<StatedFault> => kind.inject(settings, context);
      const effect = await (affects === "links" ? onUsedLinks(cluster, inject) : inject());
      // The kind's consequence is that for members of the store, which this fault leaves alone.
      return { ...effect, consequence: {} };
    },
  };
}

/**
 * Adds to the verification of a network fault. The proxies show that the links were affected, but not that the instance
 * depended on them.
 */
export async function onUsedLinks(cluster: AppCluster, inject: () => Promise<StatedFault>): Promise<StatedFault> {
  // The instance is chosen during the injection, which may already close its connections.
  const closedBefore = new Map(
    cluster.members.map(({ name }) => [name, cluster.trafficOf(name).opened - cluster.trafficOf(name).open]),
  );
  const effect = await inject();
  const bypasses = effect.members.map((instance) => cluster.watchBypass(instance));
  return {
    ...effect,
    async verifyAtEnd() {
      const bypass = (await Promise.all(bypasses.map((why) => why()))).find((reason) => reason !== null);
      if (bypass !== undefined)
        return `its proxies were bypassed: ${bypass}; turn off the client's discovery of members`;
      if (effect.members.every((instance) => cluster.trafficOf(instance).opened === closedBefore.get(instance)))
        return `${effect.members.join(", ")} had no connection to a member`;
      return await effect.verifyAtEnd?.();
    },
  };
}

interface InstanceFault
  extends Pick<
    BuiltInFault,
    "name" | "description" | "explains" | "compacts" | "clusterNeeds" | "requiresWith" | "endsLeases" | "appRanges"
  > {
  /** `store` is the context in which the members are the cluster. */
  inject(instance: string, context: AppContext, store: FaultContext): Promise<Omit<StatedFault, "members">>;
}

/** Completes a fault that exists only for applications. Its description gets the instance as its subject. */
export function instanceFault({ inject, ...kind }: InstanceFault): BuiltInFault<InstanceSettings> {
  return {
    ...kind,
    needsApp: true,
    ranges: { weight: 0 },
    settings: instanceSettings,
    validate: ({ app, member }, plan) => instanceErrors(app, "member", [member], plan),
    async inject({ app, member }, store) {
      const context = appContext(store, app);
      const instance = await chooseInstance(member, context.cluster, context.prng, context.interrupted);
      const effect = await inject(instance, context, store);
      return { ...effect, members: [instance], description: `${memberText(member, instance)} ${effect.description}` };
    },
  };
}
