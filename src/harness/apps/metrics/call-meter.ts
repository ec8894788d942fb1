/** Follows the connections and calls of one instance: how each call ended, and when no call could have been seen. */
import type { Span } from "../../metrics/intervals.ts";
import type { CallError } from "../../model/app-samples.ts";
import type {
  CallEnding,
  CallObserver,
  CallRole,
  ConnectionObserver,
  ConnectionState,
  EndCall,
  Wait,
} from "../model/calls.ts";
import { Dials } from "./dials.ts";
import { RefusedLogins } from "./refused-logins.ts";
import { type OpenRequest, type Silence, SilenceFinder } from "./silences.ts";
import { RECONNECTION_NS, type UnseenTime, UnseenTimes } from "./unseen.ts";
import { NOTABLE_WAIT_NS, OutageFinder } from "./waits.ts";
import { SuccessGaps } from "./worst-case.ts";

/** A process closes its connections before its exit is noticed, and with a graceful stop even before it exits. */
const EXIT_DELAY_NS = 2e9;
const DEADLINE_SLACK_MS = 100;
/**
 * An instance that cancels a call sooner has lost interest, as in the loser of two hedged reads. This is half a second,
 * less the time by which a client's timer of that length may have begun before the gateway read the call.
 */
const PATIENCE_NS = 480e6;
/** A member that has not responded to a call which is cancelled after this time may hang. */
const SUSPICION_NS = 100e6;

/** `unfinished`: it was still waiting when the run or the instance's process ended. */
export interface EndedCall extends Span {
  readonly instance: string;
  readonly outcome: "ok" | "unfinished" | CallError;
  /** Set for a timeout that the store reported before the call's own deadline. Its latency is no lower bound. */
  readonly isAnswered?: true;
  /** The store's message for a call that it could not serve. */
  readonly message?: string;
}

export interface CallSink {
  addCall(call: EndedCall): void;
  addOutage(instance: string, outage: Wait): void;
}

interface OpenCall extends OpenRequest {
  readonly timeoutMs: number | null;
  readonly isLogin: boolean;
  needsLeader: boolean;
}

interface Connection {
  readonly member: string;
  /** Null until the instance has sent something. */
  state: ConnectionState | null;
  /** Whether it has ended against the instance's will. */
  isLost: boolean;
  readonly calls: Set<OpenCall>;
  readonly queued: Set<OpenRequest>;
}

export class CallMeter implements CallObserver {
  readonly instance: string;
  readonly gaps: SuccessGaps = new SuccessGaps();
  hasConnected = false;
  /** Whether it has sent a call, or has held one back. */
  hasCalled = false;
  /** Why calls may be missing at any time of the run, as a predicate of the instance. */
  whyHidden: string | null = null;
  readonly #nowNs: () => number;
  readonly #sink: CallSink;
  readonly #outages: OutageFinder;
  /** Takes only the calls that need a leader, so that a serializable read ends no outage of those. */
  readonly #leaderOutages: OutageFinder;
  readonly #unseen = new UnseenTimes();
  /** Only for a test's client. An application's unseen times follow from its lost connections and from its pace. */
  readonly #dials: Dials | null;
  readonly #refused: RefusedLogins;
  readonly #silences = new SilenceFinder();
  readonly #connections = new Set<Connection>();
  /** The calls whose connection the instance has closed, oldest first. They are errors unless it was exiting. */
  readonly #givenUp: EndedCall[] = [];
  /** Whether the last connection to end was one that the instance still wanted. */
  #hasLostConnection = false;
  #unconnectedSinceNs: number | null = null;
  /** Whether it has dialed since it became unconnected. */
  #hasDialed = false;
  /** Whether it has probed for a leader, as a client does that announces the calls that it holds back. */
  #hasProbed = false;
  #lastLocalSuccessNs = Number.NEGATIVE_INFINITY;
  #hasFinished = false;

  constructor(instance: string, nowNs: () => number, sink: CallSink, isOfTest = false) {
    this.instance = instance;
    this.#nowNs = nowNs;
    this.#sink = sink;
    this.#outages = new OutageFinder((outage) => sink.addOutage(instance, outage));
    this.#leaderOutages = new OutageFinder((outage) => {
      // `#outages` finds any other.
      if (this.#lastLocalSuccessNs > outage.startNs) sink.addOutage(instance, outage);
    });
    this.#dials = isOfTest ? new Dials(this.#unseen) : null;
    this.#refused = new RefusedLogins((span) => sink.addCall({ instance, ...span, outcome: "unauthenticated" }));
  }

  /** The times in which its steady calls thinned out while a member was disrupted. Complete after `finish`. */
  get silences(): readonly Silence[] {
    return this.#dials === null ? this.#silences.found : [];
  }

  /** The times in which its calls may have waited or failed inside its client. Complete after `finish`. */
  get unseen(): readonly UnseenTime[] {
    return this.#unseen.all;
  }

  connect(member: string): ConnectionObserver {
    const connection: Connection = { member, state: null, isLost: false, calls: new Set(), queued: new Set() };
    this.#excuseLazyDial();
    this.#hasDialed = true;
    if (!this.#hasFinished) this.#connections.add(connection);
    this.hasConnected = true;
    return {
      reached: (state) => {
        if (connection.state === state) return;
        connection.state = state;
        this.#noteDial(connection);
        if (state !== "http") this.#noteService(connection, state === "grpc");
        this.#noteConnectivity();
      },
      beginCall: (timeoutMs, role = "call") => {
        if (!this.#connections.has(connection)) return this.#failLateCall(connection, role);
        this.#hasProbed ||= role === "leader-probe";
        if (role === "probe" || role === "leader-probe") return this.#beginProbe(connection);
        this.hasCalled = true;
        this.#dials?.called(connection, this.#nowNs());
        this.#unseen.sent(this.#nowNs(), timeoutMs, role !== "local");
        return role === "queued" ? this.#beginQueued(connection) : this.#beginCall(connection, timeoutMs, role);
      },
      holdsCalls: (waitedMs, hasFailed) => this.#noteHeld(waitedMs, hasFailed),
      hidesCalls: (what) => {
        this.whyHidden ??= `used ${what}`;
        // Their responses may never be read.
        for (const call of connection.calls) this.#end(connection, call, "unprocessed");
        connection.calls.clear();
      },
      ended: (by) => this.#disconnect(connection, by),
    };
  }

  /** A fault has frozen the instance, or has let it run again. */
  frozen(isFrozen: boolean): void {
    if (!this.#hasFinished) this.#silences.frozen(isFrozen, this.#nowNs());
  }

  /** The calls that end with the instance's process are neither errors nor successes. */
  exited(): void {
    this.#countGivenUp(this.#nowNs() - EXIT_DELAY_NS);
    for (const call of this.#givenUp.splice(0)) this.#countUnfinished(call);
    this.#stop("exit");
  }

  /** Nothing is measured afterwards. */
  finish(): void {
    this.#countGivenUp(this.#nowNs());
    this.#stop("end-of-run");
    this.#hasFinished = true;
  }

  #beginCall(connection: Connection, timeoutMs: number | null, role: CallRole): EndCall {
    const call = {
      member: connection.member,
      startNs: this.#nowNs(),
      timeoutMs,
      isLogin: role === "login",
      isQueued: false,
      needsLeader: false,
    };
    connection.calls.add(call);
    this.#outages.began(call.startNs);
    this.#silences.began(call);
    this.gaps.began(call);
    if (call.isLogin) this.#refused.loginBegan();
    const end: EndCall = (ending, message) => {
      if (connection.calls.delete(call)) this.#end(connection, call, ending, false, message);
    };
    const needsLeader = (): void => {
      if (call.needsLeader || !connection.calls.has(call)) return;
      call.needsLeader = true;
      this.#leaderOutages.began(this.#nowNs());
      this.gaps.beganForLeader();
      this.#unseen.sent(this.#nowNs(), timeoutMs, true);
    };
    if (role !== "local") needsLeader();
    return Object.assign(end, { needsLeader });
  }

  #noteHeld(waitedMs: number, mayHaveFailed: boolean): void {
    if (this.#hasFinished) return;
    const endNs = this.#nowNs();
    const span = { startNs: Math.max(0, endNs - waitedMs * 1e6), endNs };
    this.hasCalled = true;
    this.#unseen.add({ ...span, cause: "held", mayHaveFailed });
    this.gaps.held(span);
  }

  #noteDial(connection: Connection): void {
    if (this.#dials === null || !this.#connections.has(connection)) return;
    const hasOther = this.#isConnected();
    if (connection.state !== "handshake") this.#dials.established(connection, this.#nowNs());
    // Such a client dials in the background. If a call waits for that, it says so on its other connection.
    else if (!(hasOther && this.#hasProbed)) this.#dials.awaited(connection, this.#nowNs(), hasOther);
  }

  #isConnected(): boolean {
    return this.#connections.values().some(isEstablished);
  }

  /** A client still sends calls until it notices that the member has closed the connection, and they all fail. */
  #failLateCall(connection: Connection, role: CallRole): EndCall {
    if (connection.isLost && !this.#hasFinished && (role === "call" || role === "login" || role === "local"))
      this.#beginCall(connection, null, role)("disconnected");
    return () => undefined;
  }

  #beginProbe(connection: Connection): EndCall {
    this.#noteService(connection, false);
    return (ending) => this.#noteService(connection, ending === "answered" || ending === "unauthenticated");
  }

  #beginQueued({ member, queued }: Connection): EndCall {
    const request = { member, startNs: this.#nowNs(), isQueued: true };
    queued.add(request);
    this.#silences.began(request);
    return () => {
      if (queued.delete(request)) this.#silences.ended(request, this.#nowNs(), "ok");
    };
  }

  #noteService(connection: Connection, isServed: boolean): void {
    if (!this.#connections.has(connection)) return;
    this.#silences[isServed ? "served" : "disrupted"](connection.member, this.#nowNs());
  }

  /** Some clients replace a lost connection only for their next call. Until that is due, they miss nothing. */
  #excuseLazyDial(): void {
    if (this.#unconnectedSinceNs === null || this.#hasDialed) return;
    if (this.#silences.isBetweenCalls(this.#nowNs())) this.#unconnectedSinceNs = this.#nowNs();
  }

  #stop(cause: "exit" | "end-of-run"): void {
    const endNs = this.#nowNs();
    // An application would have gone on retrying, but a test that has no call open has made its last.
    const isOver = this.#dials !== null && this.#connections.values().every(({ calls }) => calls.size === 0);
    const goesOn = cause === "end-of-run" && !isOver;
    for (const outages of [this.#outages, this.#leaderOutages]) outages.stop(endNs, goesOn ? cause : "exit");
    this.gaps.stop(endNs, goesOn);
    this.#dials?.stop(endNs);
    this.#refused.stop(endNs, cause);
    this.#excuseLazyDial();
    this.#silences.stop(endNs);
    for (const { calls } of this.#connections) {
      for (const { startNs } of calls) this.#countUnfinished({ startNs, endNs });
      calls.clear();
    }
    this.#connections.clear();
    this.#hasLostConnection = false;
    this.#noteConnectivity();
  }

  #countUnfinished({ startNs, endNs }: Span): void {
    if (endNs - startNs >= NOTABLE_WAIT_NS)
      this.#sink.addCall({ instance: this.instance, startNs, endNs, outcome: "unfinished" });
  }

  /** With `mayBeExiting`, an error is counted only once the instance has lived on. */
  #end({ member }: Connection, call: OpenCall, ending: CallEnding, mayBeExiting = false, message?: string): void {
    const span = { startNs: call.startNs, endNs: this.#nowNs() };
    const outcome = outcomeOf(call, ending, span.endNs);
    const result = outcome === "ok" || outcome === "cancelled" ? outcome : "failed";
    this.#silences.ended(call, span.endNs, result === "cancelled" ? "withdrawn" : result);
    if (result === "ok") this.#silences.served(member, span.endNs);
    else if (result === "failed" || span.endNs - span.startNs >= SUSPICION_NS)
      this.#silences.disrupted(member, span.endNs);
    // A new login ends no outage, because the store has yet to accept its token.
    const isRelogin = call.isLogin && result === "ok" && this.#refused.awaitsRetry;
    this.#noteResult(call, span.endNs, isRelogin ? "cancelled" : result);
    const isRefused = outcome === "unauthenticated" && !call.isLogin;
    if (call.isLogin) this.#refused.loginEnded(span.endNs, result);
    else this.#refused.callEnded(span, isRefused ? "refused" : result);
    if (outcome === "cancelled" || isRefused) return;
    const isAnswered = ending === "timeout" && !hasReachedDeadline(call, span.endNs);
    const ended = {
      instance: this.instance,
      ...span,
      outcome,
      ...(isAnswered && { isAnswered }),
      ...(outcome === "unserved" && message && { message }),
    };
    if (mayBeExiting) this.#givenUp.push(ended);
    else this.#sink.addCall(ended);
  }

  #noteResult(call: OpenCall, atNs: number, result: "ok" | "failed" | "cancelled"): void {
    this.#outages.ended(atNs, result);
    if (call.needsLeader) this.#leaderOutages.ended(atNs, result);
    else if (result === "ok") this.#lastLocalSuccessNs = atNs;
    this.gaps.ended(call, atNs, result);
    if (result === "ok") this.#dials?.succeeded(atNs, this.#hasProbed);
  }

  #disconnect(connection: Connection, by: "instance" | "other"): void {
    if (!this.#connections.delete(connection)) return;
    connection.isLost = by === "other";
    const endNs = this.#nowNs();
    this.#countGivenUp(endNs - EXIT_DELAY_NS);
    // Closing the connection is how an HTTP/1.1 client cancels. A gRPC client that gives up on a connection because of
    // one call fails the younger ones too.
    const isAbandoned = [...connection.calls].some((call) => hasTimedOut(call, endNs));
    for (const call of connection.calls) {
      const isCancelled = by === "instance" && (!isAbandoned || hasTimedOut(call, endNs));
      this.#end(connection, call, isCancelled ? "cancelled" : "disconnected", by === "instance");
    }
    connection.calls.clear();
    for (const request of connection.queued) this.#silences.ended(request, endNs, "ok");
    connection.queued.clear();
    if (by === "other" && connection.state !== "http") this.#silences.disrupted(connection.member, endNs);
    if (!isEstablished(connection)) this.#dials?.failed(connection, endNs, by === "other" && !this.#isConnected());
    // An HTTP/1.1 client dials when it has a call, so it misses no connection that has carried a request. An instance
    // that closes a connection is done with it, unless it gives up on a handshake.
    this.#hasLostConnection =
      by === "other" ? connection.state !== "http" : endNs - (this.#unconnectedSinceNs ?? endNs) >= RECONNECTION_NS;
    this.#noteConnectivity();
  }

  #countGivenUp(untilNs: number): void {
    const later = this.#givenUp.findIndex(({ endNs }) => endNs > untilNs);
    for (const call of this.#givenUp.splice(0, later < 0 ? this.#givenUp.length : later)) this.#sink.addCall(call);
  }

  #noteConnectivity(): void {
    if (this.#dials !== null) return;
    const isDialing = this.#connections.values().some(({ state }) => state === "handshake");
    const endNs = this.#nowNs();
    if (!this.#isConnected() && (this.#hasLostConnection || isDialing)) {
      if (this.#unconnectedSinceNs === null) this.#hasDialed = isDialing;
      this.#unconnectedSinceNs ??= endNs;
      return;
    }
    const startNs = this.#unconnectedSinceNs ?? endNs;
    this.#unconnectedSinceNs = null;
    this.#unseen.add({ startNs, endNs, cause: "unconnected", mayHaveFailed: true });
  }
}

function isEstablished({ state }: Connection): boolean {
  return state === "grpc" || state === "http";
}

/** `cancelled` is neither a success nor an error. */
function outcomeOf(call: OpenCall, ending: CallEnding, nowNs: number): "ok" | "cancelled" | CallError {
  // The client has given up by its deadline, even if the gateway reads the response before the client's reset.
  const isOverdue = call.timeoutMs !== null && nowNs - call.startNs > call.timeoutMs * 1e6;
  if (ending === "answered") return isOverdue ? "timeout" : "ok";
  if (ending === "unprocessed") return "cancelled";
  if (ending === "cancelled") return hasTimedOut(call, nowNs) ? "timeout" : "cancelled";
  return ending === "unserved" && hasReachedDeadline(call, nowNs) ? "timeout" : ending;
}

/** At its deadline, a gRPC client resets the stream just as it does to cancel the call. */
function hasTimedOut(call: OpenCall, nowNs: number): boolean {
  return nowNs - call.startNs >= PATIENCE_NS || hasReachedDeadline(call, nowNs);
}

/** The deadline began before the gateway read the call, which a busy host delays. */
function hasReachedDeadline({ startNs, timeoutMs }: OpenCall, nowNs: number): boolean {
  if (timeoutMs === null) return false;
  const slackMs = Math.min(timeoutMs / 2, Math.max(DEADLINE_SLACK_MS, timeoutMs / 10));
  return nowNs - startNs >= (timeoutMs - slackMs) * 1e6;
}
