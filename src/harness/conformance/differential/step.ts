/**
 * A step is one request or operation of a sequence that both builds get in the same order. Any part of a sequence can
 * be played, so that it can be shrunk. What only a running cluster knows is a placeholder: `near(-3)` is the revision
 * three before the current one.
 */
import type { Method } from "../../../base/codec.ts";
import type { Input } from "../../../client/request.ts";
import type { DeleteRangeRequest, RequestOp, TxnRequest } from "../../../proto/gen/etcdserverpb.ts";
import { clip } from "../../model/format.ts";
import { methodName } from "../exchange.ts";
import { requestOf } from "../store.ts";
import { replyOf } from "./reply.ts";

export type AnyMethod = Method<unknown, unknown>;

export interface Route {
  /** The index of the member. Default: 0, which is the leader. */
  readonly via?: number;
  /** The user who sends it, after logging in with `PASSWORD`. Default: no user. */
  readonly user?: string | undefined;
}

export interface CallStep extends Route {
  readonly kind: "call";
  readonly method: AnyMethod;
  readonly request: unknown;
  /** Fields in wire format, for values that our encoder cannot write. The last occurrence of a field counts. */
  readonly extra?: Uint8Array;
  /** Sends it as JSON. */
  readonly isGateway?: true;
  /** For a LeaseGrant: revokes the lease at once, which allows short TTLs and IDs that the server chooses. */
  readonly isUndone?: true;
  /** For a Range: repeats it until it finds no key, as after an expiry or an automatic compaction. */
  readonly untilGone?: true;
}

/** Starts a call that lasts: a watch, an observer, or a waiter for a lock or an election. */
export interface OpenStep extends Route {
  readonly kind: "open";
  readonly method: AnyMethod;
  readonly requests: readonly unknown[];
  /** Reads nothing more once the server has registered it, until it is closed. */
  readonly isPaused?: true;
}

export interface HttpStep extends Route {
  readonly kind: "http";
  readonly verb: string;
  readonly path: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** For a response that does not end: reads this many lines, and drops the connection. */
  readonly lines?: number;
}

/** etcd's flags, without their dashes. */
export type Flags = Readonly<Record<string, string | number | boolean>>;

/** Starts one stopped member, or by default all, and waits until the running ones serve. */
export interface StartStep {
  readonly kind: "start";
  readonly member?: number;
  /** Later starts do not get these. */
  readonly flags?: Flags;
  /** Discards the member's data first, so it must have been removed and added again. */
  readonly joins?: true;
}

export type Step =
  | CallStep
  | OpenStep
  | HttpStep
  | StartStep
  /** Ends the oldest open call of this method. Its reply is all that the call has received. */
  | { readonly kind: "close"; readonly method: AnyMethod }
  /** Stops one member, or by default all. */
  | { readonly kind: "stop"; readonly signal: "SIGTERM" | "SIGKILL"; readonly member?: number }
  /** Finds out whether the stopped first member refuses to start with these flags. It is stopped again if not. */
  | { readonly kind: "try-flags"; readonly flags: Flags }
  /** Lets a period pass whose end no request can observe without changing the state. */
  | { readonly kind: "wait"; readonly ms: number }
  /** Waits until the first member has no leader, if a majority is down. */
  | { readonly kind: "step-down" }
  /** Sends no requests for some seconds, and observes whether the first member stops working. */
  | { readonly kind: "idle" }
  /** Reads the first member's log. */
  | { readonly kind: "log" };

/** Steps, and the new cluster that they start on. */
export interface Scenario {
  readonly name: string;
  /** Default: the target's. */
  readonly members?: number;
  readonly flags?: Flags;
  readonly steps: readonly Step[];
}

export const PASSWORD = "pw";
/** In a request, the member IDs 1 to 3 stand for the launched members, and this one for the member added last. */
export const ADDED_MEMBER = 9n;
/** Placeholders for peer URLs on which the harness listens, so that members dial nothing else. */
export const SPARE_URLS: readonly [string, string, string] = ["(spare URL 1)", "(spare URL 2)", "(spare URL 3)"];
/** A placeholder for the minor version before the build's own. */
export const EARLIER_VERSION = "(the minor version before)";

/** A placeholder for the peer URL of a launched member. */
export function peerUrlPlaceholder(member: string): string {
  return `(the peer URL of ${member})`;
}

const STEP_MAX_CHARACTERS = 2000;
const BYTES_SHOWN = 40;
const READS =
  /Range$|Stream$|List$|Get$|Status$|Hash|Snapshot|TimeToLive|Leases$|KeepAlive|Authenticate|\.Leader|Health/;

export function call<Request>(
  method: Method<Request, unknown>,
  input: NoInfer<Input<Request>>,
  options: Omit<CallStep, "kind" | "method" | "request"> = {},
): CallStep {
  return { kind: "call", method: method as AnyMethod, request: requestOf(method, input), ...options };
}

/** The steps that keep a call open `during` others. */
export function whileOpen<Request>(
  method: Method<Request, unknown>,
  inputs: readonly NoInfer<Input<Request>>[],
  during: readonly Step[],
  options: Omit<OpenStep, "kind" | "method" | "requests"> = {},
): readonly Step[] {
  const requests = inputs.map((input) => requestOf(method, input));
  const erased = method as AnyMethod;
  return [{ kind: "open", method: erased, requests, ...options }, ...during, { kind: "close", method: erased }];
}

export function get(path: string): HttpStep {
  return { kind: "http", verb: "GET", path };
}

export function post(path: string, body: string): HttpStep {
  return { kind: "http", verb: "POST", path, body };
}

export function restart(signal: "SIGTERM" | "SIGKILL", flags?: Flags): readonly Step[] {
  return [
    { kind: "stop", signal },
    { kind: "start", ...(flags && { flags }) },
  ];
}

export function isCallOf(step: Step, ...methods: readonly { readonly path: string }[]): boolean {
  return "method" in step && methods.some(({ path }) => path === step.method.path);
}

/** The requests that the step sends to `method`. */
export function requestsTo<Request>(method: Method<Request, unknown>, step: Step): readonly Request[] {
  if (!isCallOf(step, method)) return [];
  if (step.kind === "call") return [step.request as Request];
  return step.kind === "open" ? (step.requests as readonly Request[]) : [];
}

/** Whether later replies do not depend on the step. */
export function isRead(step: Step): boolean {
  if (step.kind === "http") return ["GET", "HEAD", "OPTIONS"].includes(step.verb);
  if (!("method" in step)) return step.kind === "log";
  const name = methodName(step.method);
  if (step.kind !== "call") return step.method.responseStream;
  return READS.test(name) && name !== "KV.DeleteRange" && step.untilGone !== true;
}

/** The name by which differences are grouped and accepted: "KV.Range", "gateway KV.Range" or "GET /health". */
export function callName(step: Step): string {
  if (step.kind === "http") return `${step.verb} ${step.path.replace(/\?.*|(?<=^\/v2\/(keys|members))\/.*/, "")}`;
  if (step.kind === "try-flags") return `start${withFlagsText(step.flags)}`;
  if (!("method" in step)) return step.kind;
  return `${step.kind === "call" && step.isGateway ? "gateway " : ""}${methodName(step.method)}`;
}

const NEAR = 2 ** 50;
const NEAR_MAX = 2 ** 20;

/** Returns a placeholder for the revision at `distance` from the current one. Negative distances are in the past. */
export function near(distance: number): number {
  return NEAR + distance;
}

/** Replaces every `near` placeholder in the message with an absolute revision, given the current revision `newest`. */
export function resolve<Message>(message: Message, newest: number): Message {
  if (typeof message === "number")
    return (Math.abs(message - NEAR) < NEAR_MAX ? newest + (message - NEAR) : message) as Message;
  if (typeof message !== "object" || message === null || message instanceof Uint8Array) return message;
  if (Array.isArray(message)) return message.map((each: unknown) => resolve(each, newest)) as Message;
  return Object.fromEntries(Object.entries(message).map(([name, value]) => [name, resolve(value, newest)])) as Message;
}

/**
 * Whether a transaction may both delete and put a key. Only an open-ended deletion allows that, because etcd's
 * duplicate-key check misses it.
 */
export function mayReplace(request: TxnRequest): boolean {
  const operations = [...operationsOf(request)];
  const isFromKey = ({ rangeEnd }: DeleteRangeRequest): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;
  return (
    operations.some((operation) => operation?.kind === "requestPut") &&
    operations.some((operation) => operation?.kind === "requestDeleteRange" && isFromKey(operation.value))
  );
}

/** Yields the operations of both branches, including those of nested transactions. */
export function* operationsOf({ success, failure }: TxnRequest): Generator<RequestOp["request"]> {
  for (const { request } of [...success, ...failure]) {
    yield request;
    if (request?.kind === "requestTxn") yield* operationsOf(request.value);
  }
}

/** Encodes a varint field in wire format, for numbers outside the safe integer range. */
export function rawField(number: number, value: bigint): Uint8Array {
  return Uint8Array.from([...varint(BigInt(number << 3)), ...varint(BigInt.asUintN(64, value))]);
}

function varint(value: bigint): readonly number[] {
  const byte = Number(value & 0x7fn);
  return value < 0x80n ? [byte] : [byte | 0x80, ...varint(value >> 7n)];
}

/** Formats a step as one line, without the fields that have their default value. */
export function formatStep(step: Step): string {
  if (step.kind === "start") {
    const members = step.member === undefined ? "the members that are down" : `n${step.member + 1}`;
    return `start ${members}${step.joins ? " without data" : ""}${withFlagsText(step.flags)}`;
  }
  if (step.kind === "try-flags") return `try to start n1${withFlagsText(step.flags)}`;
  if (step.kind === "wait") return `wait ${step.ms} ms`;
  if (step.kind === "step-down") return "wait until n1 has no leader";
  if (step.kind === "idle") return "send nothing, and watch the metrics of n1";
  if (step.kind === "log") return "read the log of n1";
  if (step.kind === "stop")
    return `${step.signal} to ${step.member === undefined ? "all members" : `n${step.member + 1}`}`;
  if (step.kind === "close") return `read and close ${callName(step)}`;
  const route = [step.user && `as ${step.user}`, step.via && `via n${step.via + 1}`];
  return [...partsOf(step), ...route].filter(Boolean).join(" ");
}

/** " with --name=value", or nothing if there are no flags. */
export function withFlagsText(flags: Flags = {}): string {
  const written = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  return written.length === 0 ? "" : ` with ${written.join(" ")}`;
}

function partsOf(step: CallStep | OpenStep | HttpStep): readonly (string | undefined)[] {
  if (step.kind === "http")
    return [step.verb, step.path, JSON.stringify(step.headers), clip(step.body ?? "", STEP_MAX_CHARACTERS)];
  const requests = step.kind === "open" ? step.requests : [step.request];
  const texts = requests.map((request) => JSON.stringify(replyOf(step.method.request, request), shownValue));
  const text = clip(texts.join(" "), STEP_MAX_CHARACTERS);
  if (step.kind === "open") return ["open", callName(step), text, step.isPaused && "and stop reading"];
  const extra = step.extra && `+ 0x${Buffer.from(step.extra).toString("hex")}`;
  return [callName(step), text, extra, step.isUndone && "and revoke it", step.untilGone && "until it finds no key"];
}

function shownValue(_name: string, value: unknown): unknown {
  if (typeof value === "string" && value.length > BYTES_SHOWN)
    return `${value.slice(0, BYTES_SHOWN)}… (${value.length} bytes)`;
  if (typeof value !== "number" || Math.abs(value - NEAR) >= NEAR_MAX) return value;
  return `current${value > NEAR ? "+" : ""}${value - NEAR || ""}`;
}
