/** Builds Go etcd from a commit or a working tree into the cache. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { commitText } from "../../model/build.ts";
import type { GitSource } from "../../model/plan.ts";
import { cached, cacheRoot, SOURCE_BUILDS } from "../cache.ts";
import type { BuildVariant } from "../go-etcd-build.ts";
import { enableFailpoints } from "../go-etcd-failpoints.ts";
import { overlayDigest } from "../go-overlay.ts";
import { goFor, instrumentingGo } from "../go-toolchain.ts";
import { type ResolveContext, TargetError } from "../target.ts";
import { type Project, type SourceIdentity, withSnapshot } from "./snapshot.ts";

/** The server has been a module of its own since 3.5. */
const GO_ETCD: Project = { name: "Go etcd", markers: ["server/etcdmain", "etcdmain"], untracked: "*.go" };
/** The settings of Go with which the same source gives another binary. */
const SETTINGS = ["GOVERSION", "GOTOOLCHAIN", "GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOFLAGS", "GOEXPERIMENT"];
/** With -trimpath, Go's own cache serves the packages that another commit, in another folder, has in common. */
const FLAGS = ["-mod=mod", "-trimpath", "-buildvcs=false", "-ldflags=-s -w"];
/** A `replace` directive of go.mod that names a folder. */
const LOCAL_REPLACEMENT = /^(?!\s*\/\/).*=>\s*"?([./][^\s"]*)/gm;

/** Finds or builds the binary. Rejects with the errors that `withBuildErrors` expects. */
export function buildGoSource(
  source: GitSource,
  { failpoints = false, instrumented = false }: BuildVariant,
  context: ResolveContext,
): Promise<{ readonly binary: string; readonly identity: SourceIdentity }> {
  const { environment, log } = context;
  const withoutGo = `install Go to build etcd from ${source.repository}`;
  return withSnapshot(source, GO_ETCD, context, async ({ identity, extract }) => {
    const settings = await goFor({ ...context, folder: cacheRoot(environment), withoutGo })("env", ...SETTINGS);
    const inputs = [identity.tree, settings, ...FLAGS, String(failpoints), instrumented ? overlayDigest() : ""];
    const entry = await cached(SOURCE_BUILDS, inputs, environment, async (work) => {
      log(`building etcd ${commitText(identity)} from ${source.repository}: this can take minutes, and is cached`);
      const checkout = join(work, "checkout");
      const overlay = join(work, "overlay");
      await extract(checkout);
      const folder = existsSync(join(checkout, "server", "main.go")) ? join(checkout, "server") : checkout;
      refuseOutsideModules(folder, checkout);
      const build = { ...context, folder, withoutGo };
      if (failpoints) await enableFailpoints(folder, goFor(build));
      const compiler = instrumented ? await instrumentingGo(build, overlay) : goFor(build);
      await compiler("build", ...FLAGS, "-o", join(work, "etcd"), ".");
      for (const used of [checkout, overlay]) rmSync(used, { recursive: true, force: true });
    });
    return { binary: join(entry, "etcd"), identity };
  });
}

/**
 * A module outside the repository is not in the snapshot, so after an edit there the cache would serve an old build.
 */
function refuseOutsideModules(module: string, checkout: string): void {
  const manifest = join(module, "go.mod");
  if (!existsSync(manifest)) throw new TargetError("this etcd has no go.mod, so it is too old to be built here");
  for (const [, path = ""] of readFileSync(manifest, "utf8").matchAll(LOCAL_REPLACEMENT))
    if (!`${resolve(module, path)}/`.startsWith(`${checkout}/`))
      throw new TargetError(`go.mod uses ${path}, which is outside the repository: build etcd, and use etcd=BINARY`);
}
