import type { Command } from "commander";
import { TARGET_FORMS } from "../../harness/cluster/targets/catalogue.ts";
import { EXIT } from "../../harness/model/exit.ts";
import type { ProxyChoice, Runtime } from "../../harness/model/plan.ts";
import { readLaunchedTarget } from "../../harness/plan/target.ts";
import { BUILT_IN } from "../../harness/registry.ts";
import { readMembers } from "../run/scale-options.ts";
import { CommandError } from "../shared/exit.ts";
import { Interrupt, stoppedBy } from "../shared/interrupt.ts";
import { Progress } from "../shared/progress.ts";
import { proxyOption, runtimeOption } from "../shared/runtime-options.ts";
import { UpSession } from "./session.ts";

interface UpFlags {
  readonly members: number;
  readonly target: string;
  readonly runtime: Runtime;
  readonly proxy: ProxyChoice;
  readonly out: string;
  readonly keep?: true;
}

/** `faultline up`: a cluster to play with, until Ctrl-C. */
export function addUp(program: Command, exit: (code: number) => void): void {
  program
    .command("up")
    .option("--members <n>", "size of the cluster", readMembers, 3)
    .option("--target <target>", TARGET_FORMS, "ts")
    .addOption(runtimeOption().default("process"))
    .addOption(proxyOption().default("auto"))
    .option("--out <dir>", "where its folder goes", "reports")
    .option("--keep", "keep the members' data and logs afterwards")
    .action(async (flags: UpFlags) => exit(await up(flags)));
}

/** Being told to stop is how it is meant to end: 0. */
async function up({ keep, ...flags }: UpFlags): Promise<number> {
  const target = readLaunchedTarget(flags.target, BUILT_IN.targets, "faultline: --target");
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: healing and stopping`));
  const session = new UpSession({ ...flags, registry: BUILT_IN, target, keep: keep === true, progress, interrupt });
  try {
    const insisted = await Promise.race([session.run(), interrupt.again]);
    if (insisted === undefined) return EXIT.pass;
    session.kill();
    throw new CommandError("stopped at once; the next start removes what it left", stoppedBy(insisted));
  } finally {
    interrupt.close();
  }
}
