/** Builds Go etcd and its restore tool from a commit or a working tree into the cache. */

import { rmSync } from "node:fs";
import { basename, join } from "node:path";
import { commitText } from "../../model/build.ts";
import type { GitSource } from "../../model/plan.ts";
import { cached, cacheRoot, SOURCE_BUILDS } from "../cache.ts";
import type { BuildVariant } from "../go-etcd-build.ts";
import { embedFailpoints, enableFailpoints } from "../go-etcd-failpoints.ts";
import { overlayDigest } from "../go-overlay.ts";
import { goFor, instrumentingGo, raceFlags } from "../go-toolchain.ts";
import { type ResolveContext, TargetError } from "../target.ts";
import { DEPENDENCY_PATHS, goModulesOf, refuseOuterWorkspace } from "./go-modules.ts";
import { type Project, type Snapshot, type SourceIdentity, withSnapshot } from "./snapshot.ts";

/** What no build of the server reads. A file that is missing here only costs a bisection more builds. */
const UNREAD = ["*.md", "*_test.go", "tests/*.go", ".github", "Documentation", "scripts"];

export const GO_SOURCE: Project = {
  name: "Go etcd",
  // The server has been a module of its own since 3.5.
  markers: ["server/etcdmain", "etcdmain"],
  untracked: ["*.go", ":(glob)**/go.mod", ":(glob)**/go.sum"],
  ignored: DEPENDENCY_PATHS,
  inputs: [".", ...UNREAD.map((pattern) => `:(exclude)${pattern}`)],
};
/** The settings of Go with which the same source gives another binary. */
const SETTINGS = ["GOVERSION", "GOTOOLCHAIN", "GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOFLAGS", "GOEXPERIMENT"];
/** With -trimpath, Go's own cache serves the packages that another commit, in another folder, has in common. */
const FLAGS = ["-trimpath", "-buildvcs=false", "-ldflags=-s -w"];

interface Built {
  readonly binary: string;
  readonly identity: SourceIdentity;
}

/** Finds or builds the server. Rejects with the errors that `withBuildErrors` expects. */
export function buildGoSource(source: GitSource, variant: BuildVariant, context: ResolveContext): Promise<Built> {
  return withSnapshot(source, GO_SOURCE, context, (snapshot) => buildProgram(source, snapshot, variant, context));
}

/** Like `buildGoSource`, for `tool`, such as "etcdutl", from the files that the server was built from. */
export function buildGoTool(
  tool: string,
  source: GitSource,
  server: SourceIdentity,
  context: ResolveContext,
): Promise<Built> {
  // The user may have edited the working tree, or moved the branch, since the server was built.
  const revision = server.dirty ? null : server.commit;
  const same: GitSource = revision === null ? source : { kind: "git", repository: source.repository, revision };
  return withSnapshot(same, GO_SOURCE, context, (snapshot) => {
    if (snapshot.identity.tree !== server.tree)
      throw new TargetError(`${source.repository} has changed since etcd was built, so its ${tool} would not match`);
    return buildProgram(same, snapshot, { tool }, context);
  });
}

/** Builds the server, unless `tool` is given. */
async function buildProgram(
  source: GitSource,
  { root, identity, extract }: Snapshot,
  { failpoints = false, instrumented = false, race = false, tool }: BuildVariant & { readonly tool?: string },
  context: ResolveContext,
): Promise<Built> {
  const { environment, log } = context;
  const name = tool ?? "etcd";
  const withoutGo = `install Go to build ${name} from ${source.repository}`;
  const settings = await goFor({ ...context, folder: cacheRoot(environment), withoutGo })("env", ...SETTINGS);
  const allowed = { workspace: environment["GOWORK"] !== "off", vendor: !/-mod=(mod|readonly)\b/.test(settings) };
  if (source.revision === undefined && allowed.workspace) refuseOuterWorkspace(root, environment["GOWORK"]);
  const variant = [JSON.stringify(allowed), String(failpoints), instrumented ? overlayDigest() : ""];
  const inputs = [identity.tree, settings, ...FLAGS, ...variant, ...(tool === undefined ? [] : [tool])];
  if (race) inputs.push("race");
  const entry = await cached(SOURCE_BUILDS, inputs, environment, async (work) => {
    const flags = race ? [...FLAGS, ...(await raceFlags({ ...context, folder: work, withoutGo }))] : FLAGS;
    const scratch = join(work, "scratch");
    const checkout = join(scratch, "checkout");
    await extract(checkout);
    const { folder, workspace, mode, unusedVendors } = goModulesOf(checkout, allowed, tool);
    log(`building ${name} ${commitText(identity)} from ${source.repository}: this can take minutes, and is cached`);
    // An edit there changes the tree, so each one leads here.
    for (const vendor of unusedVendors)
      log(
        `warning: Go does not use ${vendor}/ for ${tool ?? "the server"}, so this build lacks any change in that folder`,
      );
    const build = { ...context, folder, workspace, usesCgo: race, withoutGo };
    if (failpoints && mode === "mod") await enableFailpoints(folder, goFor(build));
    else if (failpoints) await embedFailpoints(build, join(scratch, "gofail"));
    const compiler = instrumented ? await instrumentingGo(build, join(scratch, "overlay")) : goFor(build);
    // In 3.4, the tool is a package of the server's module.
    const main = tool === undefined || basename(folder) === tool ? "." : `./${tool}`;
    await compiler("build", `-mod=${mode}`, ...flags, "-o", join(work, name), main);
    rmSync(scratch, { recursive: true });
  });
  return { binary: join(entry, name), identity };
}
