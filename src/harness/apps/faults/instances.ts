/** The settings with which a fault names an application's instance, their validation, and their resolution. */
import { z } from "zod";
import type { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { MEMBERS_MAX, memberNames, type Plan } from "../../model/plan.ts";
import { suggestion } from "../../plan/advice.ts";
import { roleName } from "../../plan/commands.ts";
import type { ValidationError } from "../../plan/text.ts";
import type { AppCluster } from "../cluster/applications.ts";
import { INSTANCE_CHOICES } from "../model/app.ts";

/** How long a fault waits for what it needs: a holder, a running instance, or its lease, watch or connection. */
const WAIT_MS = 10_000;

export interface InstanceSettings {
  readonly app: string;
  readonly member: string;
}

/** For a fault that affects members unless it names an application. Random settings never do. */
export const optionalApp: z.ZodOptional<z.ZodString> = roleName.optional().meta({
  "x-random": false,
  title: "a name",
  description: "The name of an application. The fault then affects one of its instances: `holder`, `random` or a name.",
});

export const instanceSettings: z.ZodType<InstanceSettings> = z.strictObject({
  app: roleName.meta({ title: "a name", examples: ["worker"], description: "The application." }),
  member: z
    .enum([...INSTANCE_CHOICES, ...memberNames(MEMBERS_MAX)])
    .default("random")
    .meta({ examples: ["random"], description: "The affected instance." }),
});

export function isInstanceChoice(choice: unknown): boolean {
  return INSTANCE_CHOICES.some((word) => word === choice);
}

/** Checks that the plan has the application, and that each choice in the setting `key` selects one of its instances. */
export function instanceErrors(
  name: string,
  key: string,
  choices: readonly unknown[],
  { apps = [] }: Plan,
): readonly ValidationError[] {
  const [app, names] = [apps.find((each) => each.name === name), apps.map((each) => each.name)];
  if (app === undefined)
    return [{ path: ["app"], message: `\`apps\` has no application ${name}${suggestion(name, names)}` }];
  if (choices.includes("holder") && app.leads === undefined)
    return [{ path: [key], message: `\`holder\` requires \`leads\` in the application ${name}` }];
  const allowed: readonly unknown[] = [...INSTANCE_CHOICES, ...memberNames(app.count)];
  if (choices.every((choice) => allowed.includes(choice))) return [];
  return [{ path: [key], message: `must select an instance of ${name}: ${allowed.join(", ")}` }];
}

/** Polls until `attempt` returns a value. Rejects with the error `failure` if it does not within 10 s. */
export async function waitFor<T>(
  attempt: () => T | false | null | Promise<T | null>,
  failure: string,
  signal: AbortSignal,
): Promise<T> {
  const result = await pollUntil(attempt, { clock: nodeClock, intervalMs: 20, timeoutMs: WAIT_MS, signal });
  if (result === null) throw new Error(failure);
  return result;
}

/** Resolves a choice to an instance that is running, since a fault would have no effect on any other. */
export async function chooseInstance(
  choice: string,
  cluster: AppCluster,
  prng: Prng,
  signal: AbortSignal,
): Promise<string> {
  const { name: app, command, count } = cluster.app;
  const first = prng.below(count);
  const attempt = async (): Promise<string | null> => {
    const wanted = choice === "holder" ? await cluster.holder() : `${app}-${choice}`;
    const { members } = cluster;
    const candidates = [...members.slice(first), ...members.slice(0, first)].filter(
      ({ name }) => choice === "random" || name === wanted,
    );
    return candidates.find(({ pid }) => pid !== null || command === undefined)?.name ?? null;
  };
  const missing = choice === "random" ? `no instance of ${app} is running` : `${app}-${choice} is not running`;
  return await waitFor(attempt, choice === "holder" ? `${app} has no holder` : missing, signal);
}
