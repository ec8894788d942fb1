/** Every target is a list of roles, and each role a group of identical processes, its instances. */
import type { ProcessExit } from "../../host/managed-process.ts";
import type { HttpResponse } from "../../host/member-http.ts";
import type { Role } from "../../model/roles.ts";
import type { FoundRole, UnixUser } from "../../targets/file/programs.ts";
import type { Program } from "../../targets/target.ts";
import type { ClusterOptions } from "../options.ts";
import type { Command } from "../supervisor.ts";

/** How a role's processes are started and observed, in any runtime. */
export interface LaunchRole extends Role {
  readonly count: number;
  /** The number of further processes, which faults may add. */
  readonly spares: number;
  /** What precedes n1, n2 and so on in the processes' names. Empty for the one role that serves the clients. */
  readonly namePrefix: string;
  /** Unless "direct", all processes use the same peer URLs, which a dialer or the network routes to the proxies. */
  readonly peerDialing: "direct" | "socks5" | "redirect";
  readonly peerScheme: "http" | "https";
  /** The role as plans name it. Absent for a built-in target. */
  readonly described?: Role;
  /** The image of all its commands, if that never changes. */
  readonly image?: string | undefined;
  /** The user to run as. Default: faultline's own, or the image's. */
  readonly user?: (UnixUser & { readonly name: string }) | undefined;
  /** A folder of this machine that the commands read. */
  readonly folder?: string | undefined;
  /** The signal for a graceful shutdown. Default: SIGTERM. */
  readonly stopSignal?: NodeJS.Signals;
  /** Whether a process may have descendants that leave its process group. Default: false. */
  readonly withDescendants?: boolean;
  /** Present if the role is one of the plan's applications. What stems from such a process ends with it. */
  readonly application?: {
    /** The working directory of processes. Containers have their image's. */
    readonly dir: string;
    /** Gets an instance's stdout and stderr in place of its log. */
    output(instance: string, bytes: Buffer): void;
    /** Reports that the output of a running instance no longer arrives. */
    outputLost(instance: string): void;
    /** Whether an instance is started again after this exit of its own. */
    restarts(exit: ProcessExit): boolean;
  };
  /** Called at each start. */
  command(member: RoleMember): Command;
  /** Called before the first start. Rejects with `LaunchError` or the launch's signal, as does `waitUntilUp`. */
  prepare?(member: RoleMember): Promise<void>;
  /** Called after the first start. A role with a leader then also waits for the election. */
  waitUntilUp?(member: RoleMember): Promise<void>;
  /** For a role without etcd's API: whether the process is up. */
  responds?(member: RoleMember, timeoutMs: number): Promise<boolean>;
  /** For a role with `hasLeaderProbe`: whether the process says that it leads, or null if it is silent. */
  leads?(member: RoleMember): Promise<boolean | null>;
  /** Called once all roles are up. Waits until `leads` holds for exactly one process, and rejects like `prepare`. */
  waitForOneLeader?(members: readonly RoleMember[]): Promise<void>;
  /** Where a process serves its metrics. Default: /metrics on its client port. */
  metricsAt?(instance: Instance): HttpLocation;
  /** Where a process serves its health endpoint. Null, the default, if that is not to be checked. */
  healthAt?(member: RoleMember): HttpLocation | null;
}

export interface HttpLocation {
  readonly port: number;
  readonly path: string;
}

/** The addresses of one process of a role. */
export interface Instance {
  readonly name: string;
  readonly role: LaunchRole;
  /** Counts from 1 within the role. */
  readonly index: number;
  /** The address at which the process is reached, and the one at which the proxies are. */
  readonly host: string;
  readonly proxyHost: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly metricsPort: number;
  /** Present only with the security feature `httpListener`. */
  readonly httpPort?: number;
  /** The proxy's port for the process's clients, or `clientPort` in a cluster without proxies. */
  readonly proxiedClientPort: number;
  /** The port of the process's own SOCKS5 server, if it needs one. */
  readonly socksPort: number;
  /** For each peer, the proxy port that this process dials to reach it. */
  readonly dialPorts: ReadonlyMap<string, number>;
  /** The same for the processes of other roles that it dials. */
  readonly linkPorts: ReadonlyMap<string, number>;
  /** The same for its peers' client ports. Present only if its connections are redirected (redirects.ts). */
  readonly peerClientPorts?: ReadonlyMap<string, number> | undefined;
  /** The peer URL, if it needs no SOCKS5: the network routes it through the caller's proxy, or there is none. */
  readonly routedPeerUrl?: string;
  /** Where the process listens, if its ports are published at other addresses. */
  readonly listenUrls?: { readonly listenClientUrl: string; readonly listenPeerUrl: string };
}

/** One process as its role sees it. */
export interface RoleMember {
  readonly instance: Instance;
  /** The instances of all roles. */
  readonly instances: readonly Instance[];
  readonly options: ClusterOptions;
  /** The client URL through the member's proxy. */
  readonly clientEndpoint: string;
  /** The build that the member starts next. */
  readonly server: Program;
  /** The member's role in the target file that it has been upgraded to. Undefined while it runs the initial one. */
  readonly upgradedRole: FoundRole | undefined;
  /** The peer URLs of the running cluster that the member joins. Null for a member of the initial cluster. */
  readonly joins: readonly string[] | null;
  /** The data directory's path as the process sees it. */
  readonly dataDir: string;
  /** Likewise the folder of the cluster's keys. Empty if it has none. */
  readonly keyFolder: string;
  /** The plan's `flags` and those that its faults need, as `--name=value`. */
  readonly extraFlags: readonly string[];
  /** The plan's `env`. */
  readonly environment: Readonly<Record<string, string>>;
  /** Sends one request to a port of the process, past its proxy. Rejects if no response arrives. */
  httpRequest(at: HttpLocation, timeoutMs: number, signal?: AbortSignal): Promise<HttpResponse>;
  /** See `Slot.run`. */
  run(command: Command, signal: AbortSignal, isLogged: boolean): Promise<ProcessExit>;
  /** The end of the member's log, for an error message. */
  logTail(): Promise<string>;
  /** Rejects with `LaunchError` if any process of the cluster has exited. */
  throwIfExited(): Promise<void>;
}
