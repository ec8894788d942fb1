/** The checks of `faultline doctor` for optional tools: Docker, Go etcd, etcdctl, Go, Toxiproxy and a browser. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { CommandFailure, onPath, runCommand } from "../../harness/host/exec.ts";
import { NEWEST_ETCD } from "../../harness/model/newest-etcd.ts";
import { pingEngine } from "../../harness/runtimes/docker/engine/ping.ts";
import { cacheFolder } from "../../harness/targets/go-etcd-build.ts";
import { isForeignProgram } from "../../harness/targets/platform.ts";
import type { Prerequisite } from "./finding.ts";

/** Timeout for a tool to print its version. It is generous, because a browser's first start is slow. */
const VERSION_TIMEOUT_MS = 10_000;

interface Tool {
  readonly name: string;
  /** Candidate program names or absolute paths; the first one found is used. */
  readonly programs: readonly string[];
  readonly versionArguments: readonly string[];
  /** Extracts the version from the tool's output, as its first capture group. */
  readonly versionPattern: RegExp;
  readonly enables: string;
  readonly remedy: string;
}

const DOCKER_CLIENT: Tool = {
  name: "docker",
  programs: ["docker"],
  versionArguments: ["--version"],
  versionPattern: /^Docker version ([^\s,]+)/m,
  enables: "running clusters in containers",
  remedy: "install an engine (Debian: docker.io, Docker Desktop, Colima), or point DOCKER_HOST at one",
};

const ETCD: Tool = {
  name: "etcd",
  programs: ["etcd"],
  versionArguments: ["--version"],
  versionPattern: /^etcd Version: (\S+)/m,
  enables: "running plans against Go etcd (--target etcd)",
  remedy: `install etcd (Debian: etcd-server, Homebrew: etcd), or get a release with --target etcd@${NEWEST_ETCD}`,
};

const TOOLS: readonly Tool[] = [
  {
    name: "etcdctl",
    programs: ["etcdctl"],
    versionArguments: ["version"],
    versionPattern: /^etcdctl version: (\S+)/m,
    enables: "the tests that check etcd-ts against Go's etcdctl",
    remedy: "install etcdctl (Debian: etcd-client, Homebrew: etcd)",
  },
  {
    name: "go",
    programs: ["go"],
    versionArguments: ["version"],
    versionPattern: /^go version go(\S+)/m,
    enables: "building Go etcd from a checkout or with +failpoints, +instrumented or +race, and kine",
    remedy: "install Go (go.dev, Homebrew: go)",
  },
  {
    name: "toxiproxy",
    programs: ["toxiproxy-server"],
    versionArguments: ["-version"],
    versionPattern: /version (\S+)/m,
    enables: "--proxy toxiproxy with local processes, and the conformance tests of the embedded proxy",
    remedy: "install toxiproxy-server 2.x (github.com/Shopify/toxiproxy, Homebrew: shopify/shopify/toxiproxy)",
  },
  {
    name: "chromium",
    programs: [
      "chromium",
      "chromium-browser",
      "google-chrome",
      "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    ],
    versionArguments: ["--version"],
    versionPattern: /^(?:Chromium|Google Chrome) (\S+)/m,
    enables: "the browser tests of the HTML report (any browser can display it)",
    remedy: "install Chromium or Chrome (Debian: chromium, Homebrew: google-chrome)",
  },
];

/**
 * Looks for the tools on the PATH of `environment`, and queries the Docker engine. A first run needs none of them.
 */
export async function checkTools(environment: NodeJS.ProcessEnv): Promise<readonly Prerequisite[]> {
  return await Promise.all([
    checkDocker(environment),
    checkEtcd(environment),
    ...TOOLS.map((tool) => checkTool(tool, environment)),
  ]);
}

async function checkTool(tool: Tool, environment: NodeJS.ProcessEnv): Promise<Prerequisite> {
  const { name, enables, remedy } = tool;
  const path = programPath(tool, environment);
  const about = { name, needed: false, enables };
  if (path === null)
    return {
      ...about,
      state: "missing",
      found: `no ${tool.programs[0]} on the PATH`,
      remedy,
      figures: { path, version: null },
    };
  const { version, problem } = await readVersion(tool, path, environment);
  if (version === null)
    return { ...about, state: "poor", found: `${path} ${problem}`, remedy, figures: { path, version } };
  return { ...about, state: "ok", found: `${version} (${path})`, remedy: null, figures: { path, version } };
}

function programPath({ programs }: Tool, environment: NodeJS.ProcessEnv): string | null {
  for (const program of programs) {
    const path = onPath(program, environment);
    if (path !== null) return path;
  }
  return null;
}

type VersionResult =
  { readonly version: string; readonly problem: null } | { readonly version: null; readonly problem: string };

async function readVersion(tool: Tool, path: string, environment: NodeJS.ProcessEnv): Promise<VersionResult> {
  const options = { environment, signal: new AbortController().signal, timeoutMs: VERSION_TIMEOUT_MS };
  try {
    const output = await runCommand([path, ...tool.versionArguments], options);
    const version = tool.versionPattern.exec(output ?? "")?.[1];
    if (version !== undefined) return { version, problem: null };
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    return { version: null, problem: `did not report its version: ${error.message}` };
  }
  return { version: null, problem: "did not report its version" };
}

/** Looks for Go etcd on the PATH, and lists the releases that faultline has built and cached. */
async function checkEtcd(environment: NodeJS.ProcessEnv): Promise<Prerequisite> {
  const finding = await checkTool(ETCD, environment);
  const built = builtReleases(environment);
  if (built.length === 0) return finding;
  return {
    ...finding,
    found: `${finding.found}; cached builds: ${built.join(", ")}`,
    figures: { ...finding.figures, built: built.join(" ") },
  };
}

function builtReleases(environment: NodeJS.ProcessEnv): readonly string[] {
  const cache = cacheFolder(environment);
  if (!existsSync(cache)) return [];
  return readdirSync(cache)
    .filter((version) => !version.startsWith(".") && existsSync(join(cache, version, "etcd")))
    .filter((version) => !isForeignProgram(join(cache, version, "etcd")))
    .sort();
}

/** Checks the Docker engine, not the Docker CLI: faultline calls the engine's API directly. */
async function checkDocker(environment: NodeJS.ProcessEnv): Promise<Prerequisite> {
  const { name, enables, remedy } = DOCKER_CLIENT;
  const [engine, client] = await Promise.all([pingEngine(environment), checkTool(DOCKER_CLIENT, environment)]);
  const about = { name, needed: false, enables };
  const clientVersion = client.figures["version"] ?? null;
  if (engine.kind === "engine") {
    const { endpoint, product, version, apiVersion } = engine;
    return {
      ...about,
      state: "ok",
      found: `${product === "Docker" ? "engine" : product} ${version} (API ${apiVersion}) at ${endpoint.host} (${endpoint.setting})`,
      remedy: null,
      figures: { host: endpoint.host, setting: endpoint.setting, version, apiVersion, clientVersion },
    };
  }
  const without =
    client.state === "missing" ? "no engine" : `a client (${clientVersion ?? "unknown"}) without an engine`;
  return {
    ...about,
    state: "missing",
    found: `${without}: ${engine.reasons.join("; ")}`,
    remedy: engine.isDenied
      ? "give this user access to the socket (add it to the docker group)"
      : clientVersion === null
        ? remedy
        : "start the engine, or point DOCKER_HOST at one",
    figures: { host: null, setting: null, version: null, apiVersion: null, clientVersion },
  };
}
