/**
 * Makes container images with tar alone, and imports them into the nodes of the local Kubernetes. Layers that rarely
 * change are cached, and a node is sent only the layers that it lacks.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { basename, dirname, join } from "node:path";
import { readStage, type Stage } from "./dockerfile.ts";

export const CLUSTER_SCRIPT = ".ci/kubernetes/cluster";

const OCI = "application/vnd.oci.image";

interface Blob {
  readonly file: string;
  readonly digest: string;
  readonly size: number;
}

interface Image {
  readonly layers: readonly Blob[];
  readonly config: Partial<Stage["config"]>;
}

const sha256 = (data: string | Buffer): string => createHash("sha256").update(data).digest("hex");
const run = (program: string, ...args: string[]): string => execFileSync(program, args, { encoding: "utf8" });

function blobOf(file: string): Blob {
  const data = fs.readFileSync(file);
  return { file, digest: `sha256:${sha256(data)}`, size: data.length };
}

/** Copies a file or folder to its absolute path under `root`, as hard links where the file system allows it. */
function place(source: string, root: string, path: string): void {
  const target = join(root, path);
  fs.mkdirSync(dirname(target), { recursive: true });
  if (spawnSync("cp", ["-RHlT", source, target]).status !== 0)
    run("cp", "-RHT", "--remove-destination", source, target);
}

function link(target: string, root: string, path: string): void {
  fs.mkdirSync(dirname(join(root, path)), { recursive: true });
  fs.symlinkSync(target, join(root, path));
}

/**
 * The shared libraries of a program, by their paths in an image. An image has neither this host's ld.so.conf nor its
 * LD_LIBRARY_PATH, so each library also stands beside libc, where the loader always looks.
 */
function librariesOf(program: string): ReadonlyMap<string, string> {
  const libraries: string[] = spawnSync("ldd", [program], { encoding: "utf8" }).stdout.match(/\/\S+/g) ?? [];
  const folder = dirname(libraries.find((library) => basename(library) === "libc.so.6") ?? "/lib/libc.so.6");
  // Native addons that were built for an older glibc still link to this part of it, although Node does not.
  if (libraries.length > 0) libraries.push(join(folder, "librt.so.1"));
  const pathsOf = (library: string): readonly string[] => [library, join(folder, basename(library))];
  return new Map(libraries.flatMap((library) => pathsOf(library).map((path) => [path, fs.realpathSync(library)])));
}

class Builder {
  readonly #tools: string;
  readonly #work: string;

  constructor(tools: string, work: string) {
    this.#tools = tools;
    this.#work = work;
  }

  /** `name` is pause, coredns, faultline, a stage of docker/Dockerfile, or NAME=FILE for a server's binary. */
  image(name: string): Image {
    const [, binary] = name.split("=");
    if (binary !== undefined)
      return { layers: [this.#shell(), this.#program(binary, "/usr/local/bin/etcd")], config: { Cmd: ["etcd"] } };
    if (name === "pause") return { layers: [this.#shell()], config: { Entrypoint: ["sleep", "2147483647"] } };
    if (name === "coredns") {
      const layers = [this.#program(join(this.#tools, "dns/bin/coredns"), "/coredns")];
      return { layers, config: { Entrypoint: ["/coredns"] } };
    }
    return name === "faultline"
      ? this.#stage(readStage(fs.readFileSync("docker/kubernetes/Dockerfile", "utf8")), "package-lock.json")
      : this.#stage(readStage(fs.readFileSync("docker/Dockerfile", "utf8"), name), "docker/server/npm-shrinkwrap.json");
  }

  #stage({ copies, links, config }: Stage, lockFile: string): Image {
    const own = this.#layer((root) => {
      for (const [source, target] of copies) place(source, root, target);
      for (const [target, path] of links) link(target, root, path);
    });
    const node = this.#program(process.execPath, "/usr/local/bin/node");
    return { layers: [this.#shell(), node, this.#packages(lockFile), own], config };
  }

  /** Busybox, and the user and folders that the Dockerfiles expect of their base image or create. */
  #shell(): Blob {
    const busybox = join(this.#tools, "deb/bin/busybox");
    return this.#cachedLayer("shell", (root) => {
      place(busybox, root, "/bin/busybox");
      for (const applet of run(busybox, "--list").trim().split("\n"))
        if (applet !== "busybox") link("busybox", root, `/bin/${applet}`);
      link("/bin/busybox", root, "/usr/bin/env");
      for (const folder of ["etc", "tmp", "data", "home/node"]) fs.mkdirSync(join(root, folder), { recursive: true });
      fs.chmodSync(join(root, "tmp"), 0o1777);
      for (const folder of ["data", "home/node"]) fs.chownSync(join(root, folder), 1000, 1000);
      fs.writeFileSync(join(root, "etc/passwd"), "root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n");
      fs.writeFileSync(join(root, "etc/group"), "root:x:0:\nnode:x:1000:\n");
      fs.writeFileSync(join(root, "etc/nsswitch.conf"), "hosts: files dns\n");
    });
  }

  #program(file: string, path: string): Blob {
    const real = fs.realpathSync(file);
    const { size, mtimeMs } = fs.statSync(real);
    const files = [[path, real], ...librariesOf(real)] as const;
    return this.#cachedLayer(`${size} ${mtimeMs} ${files}`, (root) => {
      for (const [target, source] of files) place(source, root, target);
    });
  }

  /** What `npm ci --omit=dev` would install for the lock file, taken from the checkout's node_modules. */
  #packages(lockFile: string): Blob {
    const text = fs.readFileSync(lockFile, "utf8");
    const { packages } = JSON.parse(text) as { packages: Record<string, { dev?: boolean }> };
    const paths = Object.keys(packages).filter(
      (path) => path.split("node_modules/").length === 2 && packages[path]?.dev !== true && fs.existsSync(path),
    );
    return this.#cachedLayer(text + paths.join(), (root) => {
      for (const path of paths) place(path, root, join("/app", path));
      place(join(dirname(lockFile), "package.json"), root, "/app/package.json");
    });
  }

  #layer(fill: (root: string) => void): Blob {
    const root = fs.mkdtempSync(join(this.#work, "layer-"));
    fs.chmodSync(root, 0o755);
    fill(root);
    run("tar", "-C", root, "--numeric-owner", "--hard-dereference", "--exclude=*.d.ts", "-cf", `${root}.tar`, ".");
    return blobOf(`${root}.tar`);
  }

  #cachedLayer(key: string, fill: (root: string) => void): Blob {
    const index = join(this.#tools, "layers", `${sha256(key)}.json`);
    if (!fs.existsSync(index)) {
      const built = this.#layer(fill);
      const file = join(dirname(index), `${built.digest.slice("sha256:".length)}.tar`);
      place(built.file, "/", file);
      fs.writeFileSync(`${index}.${process.pid}`, JSON.stringify({ ...built, file }));
      fs.renameSync(`${index}.${process.pid}`, index);
    }
    return JSON.parse(fs.readFileSync(index, "utf8")) as Blob;
  }
}

/** Writes an OCI image layout without its layers into `layout`. */
function writeLayout(layout: string, images: ReadonlyMap<string, Image>): void {
  fs.mkdirSync(join(layout, "blobs/sha256"), { recursive: true });
  const describe = (kind: string, content: object) => {
    const text = JSON.stringify(content);
    fs.writeFileSync(join(layout, "blobs/sha256", sha256(text)), text);
    return { mediaType: `${OCI}.${kind}.v1+json`, digest: `sha256:${sha256(text)}`, size: Buffer.byteLength(text) };
  };
  const manifests = [...images].map(([reference, { layers, config }]) => ({
    ...describe("manifest", {
      schemaVersion: 2,
      mediaType: `${OCI}.manifest.v1+json`,
      config: describe("config", {
        architecture: "amd64",
        os: "linux",
        config: { ...config, Env: ["PATH=/usr/local/bin:/usr/bin:/bin", ...(config.Env ?? [])] },
        rootfs: { type: "layers", diff_ids: layers.map(({ digest }) => digest) },
      }),
      layers: layers.map(({ digest, size }) => ({ mediaType: `${OCI}.layer.v1.tar`, digest, size })),
    }),
    annotations: { "io.containerd.image.name": `docker.io/library/${reference}` },
  }));
  fs.writeFileSync(join(layout, "oci-layout"), JSON.stringify({ imageLayoutVersion: "1.0.0" }));
  fs.writeFileSync(join(layout, "index.json"), JSON.stringify({ schemaVersion: 2, manifests }));
}

/**
 * Builds the named images from the checkout in the working directory, and gives them to every node of the cluster in
 * the folder `state` as NAME:TAG.
 */
export function loadImages(state: string, tag: string, names: readonly string[]): void {
  const work = fs.mkdtempSync(join(state, "images-"));
  try {
    const builder = new Builder(run(CLUSTER_SCRIPT, state, "run", "printenv", "KUBERNETES_TOOLS").trim(), work);
    const images = new Map(names.map((name) => [`${name.split("=")[0]}:${tag}`, builder.image(name)]));
    const layers = new Map([...images.values()].flatMap((image) => image.layers).map((blob) => [blob.digest, blob]));
    for (let node = 1; node <= Number(fs.readFileSync(join(state, "nodes"), "utf8")); node++) {
      const ctr = [state, "on", String(node), "ctr", "--namespace", "k8s.io"];
      const present = run(CLUSTER_SCRIPT, ...ctr, "content", "list", "--quiet");
      const layout = join(work, `node-${node}`);
      writeLayout(layout, images);
      for (const { digest, file } of layers.values())
        if (!present.includes(digest)) link(file, layout, join("blobs", digest.replace(":", "/")));
      const send = 'tar -C "$0" -ch oci-layout index.json blobs | "$@" images import -';
      run("bash", "-o", "pipefail", "-c", send, layout, CLUSTER_SCRIPT, ...ctr);
    }
  } finally {
    fs.rmSync(work, { recursive: true, force: true });
  }
}
