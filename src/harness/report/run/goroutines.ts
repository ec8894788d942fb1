/**
 * Condenses a member's goroutine dump to what shows where it hangs. Go gives a stuck `select` the same state as an idle
 * one, so the stacks are only ranked, and those of etcd's that are not quoted still get a line each.
 */
import { clip, plural } from "../../model/format.ts";
import { DUMP_START, GOROUTINE_HEADER } from "../../model/goroutine-dump.ts";
import { redact } from "../../secrets/known.ts";

const STACKS_MAX = 2000;
/** Go prints at most 100 frames of two lines each. */
const STACK_LINES_MAX = 210;
/** For each activity, so that the waiters for a lock cannot crowd out its holder. */
const QUOTED_MAX = 6;
const FRAMES_MAX = 12;
const LISTED_MAX = 50;
const LINE_MAX_CHARACTERS = 200;

const ETCD_CODE = /^go\.etcd\.io\//;
/** The state of a goroutine says all that these frames would. */
const RUNTIME_CODE = /^(?:runtime\.|internal\/|sync\.runtime_)/;
const BLOCKED_STATE = /^(?:sync\.(?:Mutex|RWMutex|WaitGroup)|semacquire|chan send)|\((?:nil chan|no cases)\)/;
const WAITING_STATE = /^(?:select|chan receive|IO wait|sync\.Cond\.Wait)/;
/** Calls that wait for a connection, a message or the end of a stream, however deep their stack is. */
const IDLE_CALL = /\.(?:Accept|Serve|RecvMsg|ServeHTTP)$|Server\)\.(?:Watch|LeaseKeepAlive)$|\/etcdmain\./;
/** These read the next message of a peer, and are woken when it stops at the same time. */
const PEER_READ = /Decoder\)\.decode$|\.backgroundRead$/;
/** The fourth argument of `selectgo` is its number of send cases. Go appends "?" to a value that may be wrong. */
const SELECT_WITH_SEND = /^runtime\.selectgo\((?:[^,]+, ){3}0x[1-9a-f][0-9a-f]*, /;
/** These loops have a send case while they are idle: for Raft's next Ready, and for the next WAL file. */
const IDLE_SENDER = /\.\(\*(?:node|filePipeline)\)\.run$/;
/** The wrappers that start a goroutine: "run.func1", "Start.gowrap2". */
const CLOSURE = /\.(?:func|gowrap)\d[\d.]*$|-fm$/;
/** A major version stays with its package: "raft/v3.(*node).run". */
const PATH_SEPARATOR = /\/(?!v\d+\.)/;

/** The activities whose stacks are quoted, with their headings. */
const QUOTED = {
  blocked: "Blocked on a lock or a send:",
  sending: "Waiting in a select with a send case:",
  waiting: "Waiting inside a call:",
  busy: "At work at that instant, which may be chance:",
} as const;
type Activity = keyof typeof QUOTED | "idle";

interface Frame {
  /** The function with the path of its package. */
  readonly name: string;
  /** "mvcc/kvstore.go:214" */
  readonly place: string;
}

/** The goroutines that have the same state and frames. */
interface Stack {
  readonly state: string;
  readonly frames: readonly Frame[];
  readonly hasSendCase: boolean;
  count: number;
}

/** A bounded, redacted excerpt of the last dump in a log. Null if there is none. */
export async function goroutineExcerpt(log: AsyncIterable<string> | Iterable<string>): Promise<string | null> {
  const { stacks, total } = await readDump(log);
  if (total === 0) return null;
  // Many goroutines with one stack are the victims of a deadlock, whereas those that cause it are alone.
  const own = stacks.filter(({ frames }) => frames.some(isOfEtcd)).sort((a, b) => a.count - b.count);
  const lines: string[] = [];
  const quoted: Stack[] = [];
  const others: Stack[] = [];
  for (const [activity, heading] of Object.entries(QUOTED)) {
    const found = own.filter((stack) => activityOf(stack) === activity);
    others.push(...found.splice(QUOTED_MAX));
    quoted.push(...found);
    if (found.length > 0) lines.push(heading, ...found.flatMap(stackLines).map((line) => `  ${line}`));
  }
  const listed = [...others, ...own.filter((stack) => activityOf(stack) === "idle")].slice(0, LISTED_MAX);
  const omitted = [...quoted, ...listed].reduce((rest, { count }) => rest - count, total);
  lines.push(
    "Others, which may also be stuck, by their innermost function of etcd:",
    ...listed.map(({ count, state, frames }) => `  ${count} [${state}] ${frameText(frames.find(isOfEtcd) as Frame)}`),
    `Not shown: ${omitted} of ${plural(total, "goroutine")}.`,
  );
  return lines.map((line) => clip(line.replace(/\p{Cc}/gu, " "), LINE_MAX_CHARACTERS)).join("\n");
}

/** An idle goroutine waits for work in its own loop, and not in a function that this loop has called. */
function activityOf({ state, frames, hasSendCase }: Stack): Activity {
  if (BLOCKED_STATE.test(state)) return "blocked";
  if (frames.some(({ name }) => PEER_READ.test(name))) return "idle";
  if (!WAITING_STATE.test(state)) return "busy";
  const innermost = frames.slice(0, frames.findIndex(isOfEtcd) + 1);
  if (hasSendCase && !innermost.some(({ name }) => IDLE_SENDER.test(name))) return "sending";
  if (innermost.some(({ name }) => IDLE_CALL.test(name))) return "idle";
  const callers = frames.slice(innermost.length).filter((frame) => isOfEtcd(frame) && !CLOSURE.test(frame.name));
  return callers.length > 0 ? "waiting" : "idle";
}

function isOfEtcd({ name }: Frame): boolean {
  return ETCD_CODE.test(name);
}

function stackLines({ count, state, frames }: Stack): readonly string[] {
  const outer = frames.length - FRAMES_MAX;
  return [
    `${plural(count, "goroutine")} [${state}]:`,
    ...frames.slice(0, FRAMES_MAX).map((frame) => `  ${frameText(frame)}`),
    ...(outer > 0 ? [`  ... ${plural(outer, "more frame")}`] : []),
  ];
}

function frameText({ name, place }: Frame): string {
  return `${name.split(PATH_SEPARATOR).at(-1)}  ${place}`;
}

async function readDump(log: AsyncIterable<string> | Iterable<string>): Promise<{ stacks: Stack[]; total: number }> {
  const stacks = new Map<string, Stack>();
  let total = 0;
  let hasBegun = false;
  let open: { readonly state: string; readonly lines: string[] } | null = null;
  const close = (): void => {
    if (open === null) return;
    const hasSendCase = open.lines.some((line) => SELECT_WITH_SEND.test(line));
    const stack = { state: open.state, frames: framesOf(open.lines), hasSendCase, count: 1 };
    const key = JSON.stringify(stack);
    const same = stacks.get(key);
    if (same !== undefined) same.count++;
    else if (stacks.size < STACKS_MAX) stacks.set(key, stack);
    total++;
  };
  for await (const written of log) {
    if (written.endsWith(DUMP_START)) {
      hasBegun = true;
      stacks.clear();
      total = 0;
      open = null;
    }
    if (!hasBegun) continue;
    // A secret that was cut could no longer be redacted.
    const line = redact(written);
    const state = GOROUTINE_HEADER.exec(line)?.[1];
    if (state !== undefined) {
      close();
      open = { state, lines: [] };
    } else if (open !== null && open.lines.length < STACK_LINES_MAX) open.lines.push(line);
  }
  close();
  return { stacks: [...stacks.values()], total };
}

/** A frame is a call and, below it, its place. The arguments are left out, since they are raw memory. */
function framesOf(lines: readonly string[]): readonly Frame[] {
  return lines.flatMap((line, i) => {
    const name = /^(\S+)\([^()]*\)$/.exec(line)?.[1];
    const path = /^\t(.+?\.(?:go|s):\d+)(?: |$)/.exec(lines[i + 1] ?? "")?.[1];
    if (name === undefined || path === undefined || RUNTIME_CODE.test(name)) return [];
    return {
      name,
      place: path
        .replace(/(?:\/v\d+)?@v[^/]+/, "")
        .split("/")
        .slice(-2)
        .join("/"),
    };
  });
}
