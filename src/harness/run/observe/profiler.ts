/** Collects the members' CPU profiles for `--profile`, in short segments, so that a kill loses only the last one. */
import type { Clock, Timer } from "../../../env/clock.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { HttpResponse } from "../../host/member-http.ts";
import { profileFolders } from "../../metrics/profiles.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Phase } from "../../model/plan.ts";
import type { MemberProfile, ProfileFormat } from "../../model/profile.ts";
import { PROFILE_FORMATS } from "../../stored/profiles/files.ts";
import { RunError } from "../error.ts";

/** Go takes whole seconds, and needs up to 0.2 s between two profiles. */
const SEGMENT_SECONDS = 3;
/** A segment may outlast its phase by this much, so that a phase of exactly one second gets one. */
const OVERRUN_MS = 100;
/** The time that a response may take beyond its segment. A paused member responds when it resumes. */
const RESPONSE_TIMEOUT_MS = 60_000;
const FIRST_RESPONSE_TIMEOUT_MS = 10_000;
/** How long `stop` waits for the last segments. */
const STOP_GRACE_MS = 2000;
const RETRY_MS = 200;
/** Merging a segment stalls the load generator, so it is put off until the end unless the segments exceed this. */
const HELD_MAX_BYTES: number = 64 * 1024 * 1024;

interface ProfilerOptions {
  readonly cluster: Pick<Cluster, "members" | "httpGet"> & { readonly launched: object | null };
  readonly phases: readonly Phase[];
  readonly clock: Clock;
  /** Tells the user of a member whose profile is missing or incomplete for another reason than a fault. */
  readonly note: (text: string) => void;
}

/** The phase under way. */
interface ProfiledPhase {
  /** The folder for its profiles. Null if they are discarded. */
  readonly folder: string | null;
  readonly endMs: number;
}

interface Segment {
  readonly phase: string;
  readonly member: string;
  readonly bytes: Uint8Array;
}

/** Profiles the cluster's current members during each phase. The owner must call `stop`. */
export class Profiler {
  readonly #options: ProfilerOptions;
  readonly #format: ProfileFormat;
  readonly #profiles = new Map<string, MemberProfile>();
  /** The segment that each member is recording. */
  readonly #segments = new Map<string, Promise<void>>();
  readonly #held: Segment[] = [];
  #heldBytes = 0;
  readonly #noted = new Set<string>();
  readonly #abandon = new AbortController();
  #phase: ProfiledPhase = { folder: null, endMs: 0 };
  #timer: Timer | null = null;

  private constructor(options: ProfilerOptions, format: ProfileFormat) {
    this.#options = options;
    this.#format = format;
  }

  /**
   * Takes a first profile of every member, which takes a second, and moves the stall of starting V8's profiler out of
   * the load. Rejects with `RunError` if a member provides none.
   */
  static async open(options: ProfilerOptions): Promise<Profiler> {
    const formats = await Promise.all(options.cluster.members.map(({ name }) => formatOf(name, options)));
    if (new Set(formats).size > 1) throw new RunError("--profile: the members run different servers", "usage");
    return new Profiler(options, formats[0] as ProfileFormat);
  }

  /** Profiles each phase from its start, in whole seconds. Unmeasured phases only keep V8's profiler running. */
  happened(event: RunEvent): void {
    const { phases, clock } = this.#options;
    const phase = phases.find(({ name }) => event.kind === "phase-started" && name === event.phase);
    if (phase === undefined) return;
    const folder = profileFolders(phases).get(phase.name) ?? null;
    this.#phase = { folder, endMs: clock.monotonicMs() + phase.durationMs };
    this.#poll();
  }

  /** Resolves with what has been collected. May be called more than once. */
  async stop(): Promise<readonly MemberProfile[]> {
    this.#phase = { folder: null, endMs: 0 };
    this.#timer?.cancel();
    const late = this.#options.clock.after(STOP_GRACE_MS, () => this.#abandon.abort());
    await Promise.all(this.#segments.values());
    late.cancel();
    while (this.#held.length > 0) this.#mergeOldest();
    return [...this.#profiles.values()];
  }

  /** Starts a segment on every member that has none, such as one that has restarted or joined. */
  #poll(): void {
    this.#timer?.cancel();
    for (const { name } of this.#options.cluster.members) this.#startSegment(name);
    this.#timer = this.#options.clock.after(RETRY_MS, () => this.#poll());
  }

  #startSegment(member: string): void {
    const { cluster, clock } = this.#options;
    const { folder: phase, endMs } = this.#phase;
    const seconds = Math.min(SEGMENT_SECONDS, Math.floor((endMs + OVERRUN_MS - clock.monotonicMs()) / 1000));
    if (seconds < 1 || this.#segments.has(member)) return;
    const path = `${this.#format.urlPath}?seconds=${seconds}`;
    const request = cluster.httpGet(member, path, seconds * 1000 + RESPONSE_TIMEOUT_MS, this.#abandon.signal);
    const segment = request.then((response) => {
      this.#segments.delete(member);
      // The member is down or stopping, which the report shows in other ways.
      if (response === null || response.status === 503) return;
      if (response.status !== 200) return this.#noteOnce(member, errorOf(response));
      if (phase !== null) this.#hold({ phase, member, bytes: response.body });
      this.#startSegment(member);
    });
    this.#segments.set(member, segment);
  }

  #hold(segment: Segment): void {
    this.#held.push(segment);
    this.#heldBytes += segment.bytes.length;
    while (this.#heldBytes > HELD_MAX_BYTES) this.#mergeOldest();
  }

  #mergeOldest(): void {
    const { phase, member, bytes } = this.#held.shift() as Segment;
    this.#heldBytes -= bytes.length;
    const key = `${phase}/${member}`;
    const one = this.#profiles.get(key) ?? { phase, member, format: this.#format, profile: this.#format.create() };
    try {
      one.profile.add(bytes);
      this.#profiles.set(key, one);
    } catch (error) {
      this.#noteOnce(member, `it is malformed (${(error as Error).message})`);
    }
  }

  #noteOnce(member: string, problem: string): void {
    if (!this.#noted.has(member)) this.#options.note(`part of ${member}'s CPU profile is missing: ${problem}`);
    this.#noted.add(member);
  }
}

/** Throws `RunError` if `--profile` would cover none of the phases. */
export function requireProfiledPhase(phases: readonly Phase[]): void {
  if (profileFolders(phases).size === 0)
    throw new RunError("--profile: the plan has no measured phase of at least 1 s", "usage");
}

async function formatOf(member: string, { cluster }: ProfilerOptions): Promise<ProfileFormat> {
  const refuse = (reason: string): RunError => new RunError(`--profile: ${member} ${reason}`, "environment");
  for (const format of PROFILE_FORMATS) {
    const response = await cluster.httpGet(member, `${format.urlPath}?seconds=1`, FIRST_RESPONSE_TIMEOUT_MS);
    if (response === null) throw refuse("does not respond to HTTP requests on its client port");
    if (response.status === 200) return format;
    if (response.status !== 404) throw refuse(`cannot be profiled: ${errorOf(response)}`);
  }
  const advice = cluster.launched === null ? "start it with --enable-pprof" : "this build ignores --enable-pprof";
  throw refuse(`serves no CPU profiles: ${advice}`);
}

function errorOf({ status, body }: HttpResponse): string {
  const [line = ""] = new TextDecoder().decode(body.subarray(0, 200)).split("\n");
  return `HTTP ${status}, ${line.trim()}`;
}
