/** The `downgrade` commands (validate, enable, cancel), which take a cluster back one minor version. */
import { Command } from "commander";
import { DowngradeAction, DowngradeResponse } from "../proto/gen/etcdserverpb.ts";
import type { AddCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { badArguments } from "./errors.ts";
import { print } from "./print.ts";

type Name = "validate" | "enable" | "cancel";

const ACTIONS = { validate: DowngradeAction.VALIDATE, enable: DowngradeAction.ENABLE, cancel: DowngradeAction.CANCEL };
const DESCRIPTIONS: Readonly<Record<Name, string>> = {
  validate: "Validate downgrade capability before starting downgrade",
  enable: "Start a downgrade action to cluster",
  cancel: "Cancel the ongoing downgrade action to cluster",
};

export function downgradeGroup(add: AddCommand): Command {
  const group = new Command("downgrade").description("Downgrade related commands");
  for (const name of ["validate", "enable", "cancel"] as const)
    add(group, commandFor(name), (context, args) => downgrade(name, context, args));
  return group;
}

function commandFor(name: Name): Command {
  const about = name === "cancel" ? "ignored" : "the previous minor version, such as 3.6";
  return new Command(name).description(DESCRIPTIONS[name]).argument("[TARGET_VERSION]", about);
}

async function downgrade(name: Name, context: Context, args: readonly string[]): Promise<void> {
  const [target = ""] = args;
  if (name !== "cancel" && args.length !== 1)
    throw badArguments(args.length === 0 ? "TARGET_VERSION not provided" : "too many arguments");
  const response = await context.client().maintenance.downgrade({ action: ACTIONS[name], version: target });
  print(context, DowngradeResponse, response, () =>
    context.line(`Downgrade ${name} success, cluster version ${response.version}`),
  );
}
