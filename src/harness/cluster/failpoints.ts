/**
 * Controls the members' failpoints through gofail's protocol, which etcd-ts's fault-injectable entry point speaks too.
 * The endpoint has no authentication, so it listens on 127.0.0.1, and only in runs whose faults need it.
 */
import { type HttpRequest, MemberHttp } from "../host/member-http.ts";
import type { Ports } from "../host/ports.ts";
import { localUrl } from "./proxies.ts";

/** The time that a member gets to respond, besides the time for which a failpoint makes it sleep. */
const REQUEST_TIMEOUT_MS = 2000;
/**
 * A panic in Go etcd's Raft loop stops the peer transport as it unwinds. If the member is applying a snapshot, that
 * goroutine can then panic with this message before the first panic is printed.
 */
const RAFT_LOOP_ENDED = "transport stopped";

/** What a member does when it reaches an armed failpoint. */
interface Arming {
  readonly point: string;
  /** Sleep for this long, once. Null: panic. */
  readonly sleepMs: number | null;
}

/** A failpoint that one fault has claimed on one member. */
export interface Failpoint {
  /** Whether the member has exited with this failpoint's panic. */
  readonly hasPanicked: boolean;
  /** Arms the point in the running process, and resets its count. Rejects if the member is down or lacks the point. */
  arm(): Promise<void>;
  /** Arms the point in the member's next process, before that opens its data. */
  armAtNextStart(): void;
  /** How often the point fired since it was armed. Null if it is not armed, as after a restart. Rejects like `arm`. */
  count(): Promise<number | null>;
  /** Disarms the point in the running process, if there is one. Rejects if that does not respond. */
  disarm(): Promise<void>;
  /** Ends the claim: from now on, this point's panic is a crash like any other. */
  release(): void;
}

interface Claim extends Arming {
  readonly member: string;
  hasPanicked: boolean;
  isDueAtStart: boolean;
}

/** The failpoints of one cluster's members. */
export class MemberFailpoints {
  readonly #ports: ReadonlyMap<string, number>;
  readonly #claims = new Set<Claim>();

  /** `ports` has the port of each member's endpoint. */
  constructor(ports: ReadonlyMap<string, number>) {
    this.#ports = ports;
  }

  /** Reserves a port for each member's endpoint. */
  static async reserve(members: readonly { readonly name: string }[], ports: Ports): Promise<MemberFailpoints> {
    const reserved = new Map<string, number>();
    for (const { name } of members) reserved.set(name, await ports.reserve());
    for (const port of reserved.values()) await ports.release(port);
    return new MemberFailpoints(reserved);
  }

  /** The variables for a process of the member. Call it once per start. */
  environmentAtStart(member: string): Readonly<Record<string, string>> {
    const due = [...this.#claims].filter((claim) => claim.member === member && claim.isDueAtStart);
    for (const claim of due) claim.isDueAtStart = false;
    return {
      GOFAIL_HTTP: `127.0.0.1:${this.#ports.get(member)}`,
      GOFAIL_FAILPOINTS: due.map((claim) => `${claim.point}=${termsOf(claim)}`).join(";"),
    };
  }

  /** Call with the signature of each crash. Returns whether it is the panic that a fault is waiting for. */
  acceptPanic(member: string, signature: string | null): boolean {
    const explains = (point: string): boolean =>
      signature === RAFT_LOOP_ENDED ? point.startsWith("raft") : point === panickedAt(signature);
    const [claim, ...others] = [...this.#claims].filter(
      (each) => each.member === member && each.sleepMs === null && explains(each.point),
    );
    // With several candidates the exit is expected, but proves none of them.
    if (claim !== undefined && others.length === 0) claim.hasPanicked = true;
    return claim !== undefined;
  }

  /** Claims a point without arming it. Throws if another fault has it, because the two could not tell who fired it. */
  claim(member: string, arming: Arming): Failpoint {
    const { point, sleepMs } = arming;
    if (this.#claimOf(member, point) !== undefined) throw new Error(`another fault has armed ${point} on ${member}`);
    const claim: Claim = { ...arming, member, hasPanicked: false, isDueAtStart: false };
    this.#claims.add(claim);
    const [origin, path] = [localUrl(this.#ports.get(member) as number), `/${point}`];
    // etcd-ts has one thread, so it does not respond while it sleeps.
    const timeoutMs = REQUEST_TIMEOUT_MS + (sleepMs ?? 0);
    return {
      get hasPanicked() {
        return claim.hasPanicked;
      },
      async arm() {
        const { ok, text } = await request(origin, { method: "PUT", path, body: termsOf(arming) }, timeoutMs);
        if (!ok) throw new Error(text);
      },
      armAtNextStart() {
        claim.isDueAtStart = true;
      },
      async count() {
        const { ok, text } = await request(origin, { method: "GET", path: `${path}/count` }, timeoutMs);
        return ok ? Number(text) : null;
      },
      async disarm() {
        claim.isDueAtStart = false;
        // An error response means that the point was not armed.
        await request(origin, { method: "DELETE", path }, timeoutMs);
      },
      release: () => void this.#claims.delete(claim),
    };
  }

  #claimOf(member: string, point: string | undefined): Claim | undefined {
    return [...this.#claims].find((claim) => claim.member === member && claim.point === point);
  }
}

/** The failpoint whose panic has this crash signature, if any. */
export function panickedAt(signature: string | null): string | undefined {
  return /\bfailpoint panic: (\w+)/.exec(signature ?? "")?.[1];
}

/**
 * gofail's panic names its point only if that is the argument. A sleep happens once, because gofail serializes the
 * sleeps at one point, and would hold each waiting goroutine in turn.
 */
function termsOf({ point, sleepMs }: Arming): string {
  return sleepMs === null ? `panic("${point}")` : `1*sleep(${sleepMs})`;
}

async function request(origin: string, sent: HttpRequest, timeoutMs: number): Promise<{ ok: boolean; text: string }> {
  const http = new MemberHttp(origin, undefined);
  try {
    const { status, body } = await http.send(sent, timeoutMs);
    return { ok: status >= 200 && status < 300, text: body.toString().trim() };
  } catch (cause) {
    throw new Error("its failpoint endpoint does not respond", { cause });
  } finally {
    http.close();
  }
}
