/** Builds Go etcd from a commit or a working tree into the cache. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { commitText } from "../../model/build.ts";
import type { GitSource } from "../../model/plan.ts";
import { cached, cacheRoot, SOURCE_BUILDS } from "../cache.ts";
import type { BuildVariant } from "../go-etcd-build.ts";
import { embedFailpoints, enableFailpoints } from "../go-etcd-failpoints.ts";
import { overlayDigest } from "../go-overlay.ts";
import { goFor, instrumentingGo } from "../go-toolchain.ts";
import type { ResolveContext } from "../target.ts";
import { DEPENDENCY_PATHS, goModulesOf, refuseOuterWorkspace } from "./go-modules.ts";
import { type Project, type SourceIdentity, withSnapshot } from "./snapshot.ts";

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

/** Finds or builds the binary. Rejects with the errors that `withBuildErrors` expects. */
export function buildGoSource(
  source: GitSource,
  { failpoints = false, instrumented = false }: BuildVariant,
  context: ResolveContext,
): Promise<{ readonly binary: string; readonly identity: SourceIdentity }> {
  const { environment, log } = context;
  const withoutGo = `install Go to build etcd from ${source.repository}`;
  return withSnapshot(source, GO_SOURCE, context, async ({ root, identity, extract }) => {
    const settings = await goFor({ ...context, folder: cacheRoot(environment), withoutGo })("env", ...SETTINGS);
    const allowed = { workspace: environment["GOWORK"] !== "off", vendor: !/-mod=(mod|readonly)\b/.test(settings) };
    if (source.revision === undefined && allowed.workspace) refuseOuterWorkspace(root, environment["GOWORK"]);
    const variant = [JSON.stringify(allowed), String(failpoints), instrumented ? overlayDigest() : ""];
    const entry = await cached(
      SOURCE_BUILDS,
      [identity.tree, settings, ...FLAGS, ...variant],
      environment,
      async (work) => {
        const scratch = join(work, "scratch");
        const checkout = join(scratch, "checkout");
        await extract(checkout);
        const { folder, workspace, mode, unusedVendors } = goModulesOf(checkout, allowed);
        log(`building etcd ${commitText(identity)} from ${source.repository}: this can take minutes, and is cached`);
        // An edit there changes the tree, so each one leads here.
        for (const vendor of unusedVendors)
          log(`warning: Go does not use ${vendor}/ for the server, so this build lacks any change in that folder`);
        const build = { ...context, folder, workspace, withoutGo };
        if (failpoints && mode === "mod") await enableFailpoints(folder, goFor(build));
        else if (failpoints) await embedFailpoints(build, join(scratch, "gofail"));
        const compiler = instrumented ? await instrumentingGo(build, join(scratch, "overlay")) : goFor(build);
        await compiler("build", `-mod=${mode}`, ...FLAGS, "-o", join(work, "etcd"), ".");
        rmSync(scratch, { recursive: true });
      },
    );
    return { binary: join(entry, "etcd"), identity };
  });
}
