/** Serves CPU profiles of the running process, for --enable-pprof. They are in V8's format, not in pprof's. */
import type { Profiler, Session } from "node:inspector";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Clock, Timer } from "../../env/clock.ts";
import { sourcePosition } from "../../env/node/source-positions.ts";
import type { Http1Request, Http1Response } from "../../grpc/http1.ts";
import { type Endpoint, textResponse } from "../api/endpoint.ts";

/** Go's default. */
const DEFAULT_SECONDS = 30;
/** V8 keeps every sample in memory until the profile ends. */
const SECONDS_MAX = 600;
/**
 * How long V8 keeps sampling after a profile. Starting its profiler blocks the event loop for 100 ms or more, while it
 * lists all compiled code, so a client that asks for one profile after another should pay for that only once.
 */
const LINGER_MS = 5000;
const REQUESTED = "requested";
const LINGERING = "lingering";

/** Node's type declarations lack these two. Only titled profiles can overlap. */
type TitledProfiles = Readonly<Record<"profile" | "profileEnd", (title: string) => void>>;

/** Records one profile at a time. The owner must call `close`. */
export class CpuProfiler {
  readonly endpoints: ReadonlyMap<string, Endpoint> = new Map<string, Endpoint>([
    ["/debug/pprof/cpuprofile", (request) => this.#serve(request)],
  ]);
  readonly #clock: Clock;
  readonly #session: Session;
  readonly #console: TitledProfiles;
  #finished: Profiler.Profile | null = null;
  /** Ends the requested profile early. Null while there is none. */
  #finish: (() => void) | null = null;
  #linger: Timer | null = null;
  #isClosed = false;

  constructor(clock: Clock) {
    // Loaded only now, because Node can be built without it.
    const inspector = process.getBuiltinModule("node:inspector");
    this.#clock = clock;
    this.#console = inspector.console as unknown as TitledProfiles;
    this.#session = new inspector.Session();
    this.#session.connect();
    this.#session.on("Profiler.consoleProfileFinished", ({ params }) => {
      this.#finished = params.profile;
    });
    this.#session.post("Profiler.enable");
  }

  /** Responds after `?seconds=N` with the profile of that time. */
  #serve({ query, whenCancelled }: Http1Request): Http1Response | Promise<Http1Response> {
    const seconds = Number(query.get("seconds") ?? DEFAULT_SECONDS);
    if (!(seconds > 0 && seconds <= SECONDS_MAX))
      return textResponse(400, `seconds must be more than 0 and at most ${SECONDS_MAX}\n`);
    if (this.#isClosed) return textResponse(503, "the server is stopping\n");
    if (this.#finish !== null)
      return textResponse(500, "Could not enable CPU profiling: cpu profiling already in use\n");
    this.#console.profile(REQUESTED);
    this.#endLinger();
    return new Promise((resolve) => {
      const finish = (): void => {
        if (this.#finish !== finish) return;
        this.#finish = null;
        timer.cancel();
        resolve({ status: 200, headers: { "content-type": "application/json" }, body: this.#take() });
      };
      const timer = this.#clock.after(seconds * 1000, finish);
      this.#finish = finish;
      whenCancelled(finish);
    });
  }

  /** Responds to the current request with what has been recorded so far. */
  close(): void {
    this.#isClosed = true;
    this.#finish?.();
    this.#endLinger();
    this.#session.disconnect();
  }

  #take(): string {
    this.#console.profile(LINGERING);
    this.#linger = this.#clock.after(LINGER_MS, () => this.#endLinger());
    // A session in the same thread delivers the profile before this call returns.
    this.#console.profileEnd(REQUESTED);
    const profile = this.#finished;
    this.#finished = null;
    for (const node of profile?.nodes ?? []) locateInSource(node);
    return JSON.stringify(profile);
  }

  #endLinger(): void {
    if (this.#linger === null) return;
    this.#linger.cancel();
    this.#linger = null;
    this.#console.profileEnd(LINGERING);
    this.#finished = null;
  }
}

/** Makes a node that is in the bundle refer to its source file. */
function locateInSource(node: Profiler.ProfileNode): void {
  const { url, lineNumber, columnNumber } = node.callFrame;
  const given = { file: url.startsWith("file:") ? fileURLToPath(url) : url, line: lineNumber, column: columnNumber };
  const { file, line, column } = sourcePosition(given);
  if (file === given.file) return;
  node.callFrame = { ...node.callFrame, url: pathToFileURL(file).href, lineNumber: line, columnNumber: column };
  // These count from 1, and have no column: take the line's end.
  for (const tick of node.positionTicks ?? [])
    tick.line = sourcePosition({ ...given, line: tick.line - 1, column: Number.MAX_SAFE_INTEGER }).line + 1;
}
