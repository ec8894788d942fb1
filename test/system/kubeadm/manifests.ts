/**
 * Uses kubeadm to generate the certificates and manifests for a three-member etcd cluster, following its guide to
 * highly available etcd.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import type { Host } from "./hosts.ts";

/** The command and probes of a static pod's only container. */
export interface Manifest {
  readonly command: readonly string[];
  /** Probe URLs by kind: livenessProbe, readinessProbe, startupProbe. */
  readonly probes: ReadonlyMap<string, string>;
}

const API_VERSION = "kubeadm.k8s.io/v1beta4";

export class Kubeadm {
  readonly #folder: string;
  readonly #version: string;

  /** All generated files go into `folder`. */
  constructor(folder: string) {
    this.#folder = folder;
    this.#version = execFileSync("kubeadm", ["version", "-o", "short"], { encoding: "utf8" }).trim();
  }

  get version(): string {
    return this.#version;
  }

  folderOf(host: Host): string {
    return join(this.#folder, host.name);
  }

  /**
   * Generates the host's etcd manifest and certificates. The CA is created on the first host and copied to the others.
   */
  etcdOn(host: Host, hosts: readonly Host[]): Manifest {
    const [first] = hosts as [Host];
    const folder = this.folderOf(host);
    const [client, peer] = [2379, 2380].map((port) => `https://${host.address}:${port}`) as [string, string];
    const extraArgs = {
      "initial-cluster": hosts.map(({ name, address }) => `${name}=https://${address}:2380`).join(","),
      "initial-cluster-state": "new",
      name: host.name,
      "listen-peer-urls": peer,
      "listen-client-urls": client,
      "advertise-client-urls": client,
      "initial-advertise-peer-urls": peer,
    };
    const local = {
      dataDir: join(folder, "data"),
      serverCertSANs: [host.address],
      peerCertSANs: [host.address],
      extraArgs: Object.entries(extraArgs).map(([name, value]) => ({ name, value })),
    };
    this.#configure(host, { local });
    if (host === first) this.#phase(host, "certs", "etcd-ca");
    else
      cpSync(join(this.folderOf(first), "pki", "etcd"), join(folder, "pki", "etcd"), {
        recursive: true,
        filter: isCaPath,
      });
    for (const name of ["etcd-server", "etcd-peer", "etcd-healthcheck-client", "apiserver-etcd-client"])
      this.#phase(host, "certs", name);
    this.#phase(host, "etcd", "local", "--dry-run");
    return this.#manifest(host, "etcd");
  }

  /** Generates the kube-apiserver manifest for `host`. `conf` is the path of a kubeconfig for kubectl. */
  apiServerOn(host: Host, hosts: readonly Host[]): Manifest & { readonly conf: string } {
    const folder = this.folderOf(host);
    const pki = join(folder, "pki");
    const external = {
      endpoints: hosts.map(({ address }) => `https://${address}:2379`),
      caFile: join(pki, "etcd", "ca.crt"),
      certFile: join(pki, "apiserver-etcd-client.crt"),
      keyFile: join(pki, "apiserver-etcd-client.key"),
    };
    this.#configure(host, { external });
    this.#phase(host, "certs", "all");
    this.#phase(host, "kubeconfig", "super-admin", `--kubeconfig-dir=${folder}`);
    this.#phase(host, "control-plane", "apiserver", "--dry-run");
    return { ...this.#manifest(host, "kube-apiserver"), conf: join(folder, "super-admin.conf") };
  }

  #configure(host: Host, etcd: object): void {
    const folder = this.folderOf(host);
    mkdirSync(folder, { recursive: true });
    const parts = [
      {
        apiVersion: API_VERSION,
        kind: "InitConfiguration",
        nodeRegistration: { name: host.name },
        localAPIEndpoint: { advertiseAddress: host.address },
      },
      {
        apiVersion: API_VERSION,
        kind: "ClusterConfiguration",
        kubernetesVersion: this.#version,
        etcd,
        certificatesDir: join(folder, "pki"),
      },
    ];
    writeFileSync(join(folder, "kubeadm.yaml"), parts.map((part) => stringify(part)).join("---\n"));
  }

  #phase(host: Host, ...args: string[]): void {
    const folder = this.folderOf(host);
    // A dry run writes the manifests to this folder, where a kubelet on this machine will not pick them up.
    const env = { ...process.env, KUBEADM_INIT_DRYRUN_DIR: folder };
    execFileSync("kubeadm", ["init", "phase", ...args, `--config=${folder}/kubeadm.yaml`], { env, stdio: "pipe" });
  }

  #manifest(host: Host, name: string): Manifest {
    const pod = parse(readFileSync(join(this.folderOf(host), `${name}.yaml`), "utf8"));
    const [container] = pod.spec.containers;
    const probes = Object.entries<{ httpGet: { host: string; path: string } }>(container).filter(([key]) =>
      key.endsWith("Probe"),
    );
    const port = container.ports[0].containerPort;
    return {
      command: container.command,
      probes: new Map(probes.map(([key, { httpGet }]) => [key, `http://${httpGet.host}:${port}${httpGet.path}`])),
    };
  }
}

function isCaPath(path: string): boolean {
  return /etcd$|ca\.(crt|key)$/.test(path);
}
