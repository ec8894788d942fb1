/**
 * The progress requests of one watch stream: the application's, and those that the client sends on its own so that a
 * quiet watch can resume after a compaction.
 *
 * A progress response that overtakes events would make a watch resume after them, so the client sends its own requests
 * only to a member whose Status shows a release that gets them right. A proxy may send Status to any member, so it
 * counts only if it names the stream's member. The stream responds both before and after that Status, which proves that
 * the member was not restarted with another release in between.
 */
import type { Clock, Timer } from "../env/clock.ts";
import type { ClientCall, ClientStream } from "../grpc/connection.ts";
import { StatusCode } from "../grpc/status.ts";
import { type ResponseHeader, type StatusResponse, WatchRequest } from "../proto/gen/etcdserverpb.ts";
import type { Route } from "./route.ts";

const INTERVAL_MS = 1000;
/**
 * A member ignores a request while a watch is catching up. The application's requests count as ignored after this many
 * intervals. The client sends none until then, because a response does not say which request it belongs to.
 */
const IGNORED_INTERVALS = 10;
const STATUS_PAUSE_MAX_MS = 60_000;
const ETCD_TS_VERSION = "3.7.1";

export class WatchProgress {
  /** How many requests have been sent on the stream. */
  requests = 0;
  /** How many responses have arrived. The nth belongs to the nth request or, if some were ignored, to a later one. */
  responses = 0;
  /** Whether the client has sent a request of its own. */
  hasRequested = false;
  /** The highest revision to which a response to the client's own request may move a watch. See `#raiseLimit`. */
  revisionLimit = 0;
  #lastRevision = 0;
  readonly #stream: ClientStream<WatchRequest>;
  readonly #route: Route;
  readonly #clock: Clock;
  #member: ResponseHeader | null = null;
  #timer: Timer | null = null;
  #statusCall: ClientCall | null = null;
  #statusFailures = 0;
  /** Whether the client's request of this interval has had no response. */
  #isAwaitingOwn = false;
  /** The application's requests: those that wait for the client's own to end, and those without a response. */
  readonly #application = { held: 0, unanswered: 0, intervalsSinceLast: Number.POSITIVE_INFINITY };
  #isClosed = false;

  constructor(stream: ClientStream<WatchRequest>, route: Route, clock: Clock) {
    this.#stream = stream;
    this.#route = route;
    this.#clock = clock;
  }

  /** Starts the client's own requests, if the member in this header of the stream proves reliable. Idempotent. */
  start(member: ResponseHeader | null): void {
    // kine reports a version of etcd, but no member ID.
    if (this.#member !== null || member === null || member.memberId === 0n) return;
    this.#member = member;
    this.#timer = this.#clock.after(INTERVAL_MS, this.#identify);
  }

  /** Sends a request for the application, at most one interval later. */
  request(): void {
    this.#application.held++;
    if (!this.#isAwaitingOwn) this.#sendHeld();
  }

  /** Records a stream-wide response. Returns whom it is for, or null if it must be ignored. */
  received(header: ResponseHeader | null): "application" | "client" | null {
    if (this.hasRequested && !this.#isFromMember(header)) return null;
    this.responses++;
    if (this.hasRequested) this.#raiseLimit(header?.revision ?? 0);
    const application = this.#application;
    const isForApplication = application.unanswered > 0 || !this.hasRequested;
    if (application.unanswered > 0) application.unanswered--;
    this.#sendHeld();
    return isForApplication ? "application" : "client";
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#statusCall?.cancel();
  }

  readonly #identify = (): void => {
    this.#statusCall = this.#route.status((error, status) => {
      this.#statusCall = null;
      if (this.#isClosed) return;
      if (status !== null && this.#isFromMember(status.header)) {
        if (!hasReliableProgress(status)) return;
        const isLimited = status.version === ETCD_TS_VERSION;
        this.revisionLimit = isLimited ? (status.header?.revision ?? 0) : Number.POSITIVE_INFINITY;
        this.#tick();
      } else if (error?.code !== StatusCode.PERMISSION_DENIED && error?.code !== StatusCode.UNIMPLEMENTED) {
        const pauseMs = Math.min(STATUS_PAUSE_MAX_MS, INTERVAL_MS * ++this.#statusFailures);
        this.#timer = this.#clock.after(pauseMs, this.#identify);
      }
    });
  };

  /**
   * While etcd-ts 0.2.0 loads the v2 keys of a snapshot, it reports the snapshot's revision before sending its events,
   * and its version does not tell it from later releases. So a revision counts only once no such load can be going on:
   * when a higher one follows, or when the member has served Status, which waits for the load.
   */
  #raiseLimit(revision: number): void {
    if (revision > this.#lastRevision) this.revisionLimit = Math.max(this.revisionLimit, this.#lastRevision);
    this.#lastRevision = revision;
    if (revision <= this.revisionLimit) return;
    this.#statusCall ??= this.#route.status((_, status) => {
      this.#statusCall = null;
      if (this.#isFromMember(status?.header ?? null)) this.revisionLimit = Math.max(this.revisionLimit, revision);
    });
  }

  readonly #tick = (): void => {
    this.#timer = this.#clock.after(INTERVAL_MS, this.#tick);
    this.#sendHeld();
    const application = this.#application;
    const intervalsToSkip = application.unanswered > 0 ? IGNORED_INTERVALS : 1;
    if (application.intervalsSinceLast++ < intervalsToSkip || this.#stream.queuedBytes > 0) return;
    application.unanswered = 0;
    this.hasRequested = true;
    this.#isAwaitingOwn = true;
    this.#send();
  };

  /** Stops waiting for the client's own request, and sends the application's. */
  #sendHeld(): void {
    this.#isAwaitingOwn = false;
    const application = this.#application;
    for (; application.held > 0; application.held--) {
      application.unanswered++;
      application.intervalsSinceLast = 0;
      this.#send();
    }
  }

  #send(): void {
    this.requests++;
    this.#stream.send(WatchRequest.create({ requestUnion: { kind: "progressRequest", value: {} } }));
  }

  #isFromMember(header: ResponseHeader | null): boolean {
    return header !== null && header.memberId === this.#member?.memberId && header.clusterId === this.#member.clusterId;
  }
}

/**
 * Whether the member responds to a progress request only when every watch has had its events. Before 3.4.25 and 3.5.8,
 * etcd's response could overtake them. Before 3.4.31 and 3.5.13, a watch that had lost events to a compaction could
 * count as up to date. Pre-releases are excluded, since 3.6.0-alpha.0 is older than both fixes.
 */
function hasReliableProgress({ version, raftTerm, raftIndex }: StatusResponse): boolean {
  const match = /^3\.(\d+)\.(\d+)$/.exec(version);
  // A store without a Raft log only emulates the version that it reports.
  if (match === null || raftTerm === 0 || raftIndex === 0) return false;
  const minor = Number(match[1]);
  const patch = Number(match[2]);
  return minor > 5 || (minor === 5 && patch >= 13) || (minor === 4 && patch >= 31);
}
