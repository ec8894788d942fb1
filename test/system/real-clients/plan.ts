/**
 * The clients and faults of the table, and the plan that takes all clients through one fault.
 *
 * Each program in programs/ begins a call every INTERVAL_MS, whether or not earlier ones have ended. REQUEST is `put`,
 * or `get` for a linearizable read. RETRIES is `on` or `off`, and TIMEOUT_MS is the client's timeout. When a call has
 * ended, the program prints a `LoggedCall` as a line of JSON.
 */
import { fileURLToPath } from "node:url";

export interface LoggedCall {
  /** The wall-clock time at which the call began. */
  readonly startMs: number;
  /** As the library reports them, so without those that gRPC repeats because no member has accepted them. */
  readonly attempts: number;
  readonly error: string | null;
}

export interface Client {
  readonly label: string;
  readonly app: string;
  /** Without a command, the client is the Go program. */
  readonly command?: readonly string[];
  /** Set if it has one endpoint when it does not retry. Each member then gets an instance, so every fault meets one. */
  readonly isPinned?: true;
}

export const CLIENTS: readonly Client[] = [
  // It retries a read after UNAVAILABLE, within the call's deadline, and holds calls back while it has no connection.
  { label: "Go", app: "go" },
  // It retries any call three times on random members, with a new deadline, and has a circuit breaker for each member.
  { label: "npm's etcd3", app: "npm", command: [process.execPath, "caller.mjs", "etcd3"] },
  // Both Python libraries fail a call at once while they have no connection.
  { label: "python-etcd3", app: "python", command: ["python3", "caller.py", "etcd3"], isPinned: true },
  { label: "aetcd", app: "aetcd", command: ["python3", "caller.py", "aetcd"], isPinned: true },
  // It probes the members, and sends a read to a second one if the first stops responding.
  { label: "faultline", app: "own", command: [process.execPath, "caller.mjs", "faultline"], isPinned: true },
];

export const FAULTS: Readonly<Record<string, { readonly settings: object; readonly seconds: number }>> = {
  kill: { settings: { member: "leader" }, seconds: 8 },
  pause: { settings: { member: "leader" }, seconds: 8 },
  partition: { settings: { isolate: "leader" }, seconds: 8 },
  // npm's etcd3 avoids a member for 5 s after its restart, and should have the first one back when the last one stops.
  "rolling-restart": { settings: {}, seconds: 12 },
};

/** Each has a limit that no run can miss, so a threshold that is not met shows that no other could have been. */
export const LIMITS = { "call-errors": "<= 100%", "call-outage": "< 1m" } as const;

export const INTERVAL_MS = 50;
/** A call can wait for an election, but not for a fault to heal. */
const TIMEOUT_MS = 3000;
const MEMBERS = 3;
export const PROGRAMS: string = fileURLToPath(
  new URL("../../../../test/system/real-clients/programs", import.meta.url),
);

export interface Setting {
  readonly target: string;
  readonly request: string;
  readonly fault: string;
  readonly retries: "on" | "off";
}

/** The calls of all instances together begin at the same rate for every client. */
export function planOf({ target, request, fault, retries }: Setting, goProgram: string): object {
  const { settings, seconds } = FAULTS[fault];
  return {
    name: `clients-${fault}-retries-${retries}`,
    target,
    members: MEMBERS,
    apps: CLIENTS.map(({ app, command = [goProgram], isPinned }) => {
      const count = isPinned && retries === "off" ? MEMBERS : 1;
      return {
        name: app,
        count,
        command,
        dir: PROGRAMS,
        env: {
          REQUEST: request,
          RETRIES: retries,
          INTERVAL_MS: `${INTERVAL_MS * count}`,
          TIMEOUT_MS: `${TIMEOUT_MS}`,
          NODE_PATH: process.env.NODE_PATH ?? "",
        },
        ready: { line: '"error": ?null' },
      };
    }),
    phases: [{ name: "steady", duration: `${seconds + 12}s` }],
    faults: [{ [fault]: settings, at: "6s", duration: `${seconds}s` }],
    thresholds: CLIENTS.flatMap(({ app }) =>
      Object.entries(LIMITS).map(([measure, limit]) => `${app}.run.${measure} ${limit}`),
    ),
  };
}
