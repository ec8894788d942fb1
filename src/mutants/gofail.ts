/**
 * The state of the failpoints, and the part of gofail's protocol that controls it: `PUT /NAME` arms a point with
 * `panic` or `[COUNT*]sleep(MS)`, `DELETE /NAME` disarms it, `GET /NAME/count` counts its hits, and `GET /` lists all.
 * A panic always names its point, so its argument is ignored.
 */

export interface FailpointActions {
  /** Ends the process at once. */
  panic(point: string): void;
  /** Blocks the process. */
  sleep(ms: number): void;
}

export interface Reply {
  readonly status: number;
  readonly text: string;
}

interface Armed {
  readonly terms: string;
  /** Null: panic. */
  readonly sleepMs: number | null;
  readonly hitsMax: number;
  hits: number;
}

const TERMS = /^(?:(\d{1,9})\*)?(?:panic(?:\("\w+"\))?|sleep\((\d{1,6})\))$/;
const DONE: Reply = { status: 204, text: "" };

export class Gofail {
  readonly #names: readonly string[];
  readonly #actions: FailpointActions;
  readonly #armed = new Map<string, Armed>();

  constructor(names: readonly string[], actions: FailpointActions) {
    this.#names = names;
    this.#actions = actions;
  }

  /** Runs the action of each of these points that is armed. */
  reach(points: readonly string[]): void {
    for (const point of points) {
      const armed = this.#armed.get(point);
      if (armed === undefined || armed.hits >= armed.hitsMax) continue;
      armed.hits++;
      if (armed.sleepMs === null) this.#actions.panic(point);
      else this.#actions.sleep(armed.sleepMs);
    }
  }

  /** Arms a list such as "beforeCommit=panic;raftAfterSave=sleep(10)". Returns the first error, or null. */
  armAll(list: string): string | null {
    for (const item of list.split(";").filter((each) => each !== "")) {
      const [point, terms = ""] = item.split("=");
      const reply = this.respond("PUT", `/${point}`, terms);
      if (reply !== DONE) return reply.text;
    }
    return null;
  }

  respond(method: string, path: string, body: string): Reply {
    if (method === "GET" && path === "/")
      return {
        status: 200,
        text: this.#names.map((name) => `${name}=${this.#armed.get(name)?.terms ?? ""}\n`).join(""),
      };
    const [, point = "", count] = /^\/(\w+)(\/count)?$/.exec(path) ?? [];
    if (!this.#names.includes(point)) return { status: 404, text: `there is no failpoint ${path.slice(1)}` };
    if (method !== "GET" && count !== undefined) return { status: 405, text: "a count can only be read" };
    if (method === "PUT") return this.#arm(point, body);
    const armed = this.#armed.get(point);
    if (armed === undefined) return { status: 400, text: `${point} is not armed` };
    if (method === "GET") return { status: 200, text: count === undefined ? armed.terms : String(armed.hits) };
    if (method !== "DELETE") return { status: 405, text: "expected GET, PUT or DELETE" };
    this.#armed.delete(point);
    return DONE;
  }

  #arm(point: string, terms: string): Reply {
    const match = TERMS.exec(terms);
    if (match === null) return { status: 400, text: `${point}: expected panic or [COUNT*]sleep(MS)` };
    const [, hitsMax = Number.POSITIVE_INFINITY, sleepMs] = match;
    const action = { sleepMs: sleepMs === undefined ? null : Number(sleepMs), hitsMax: Number(hitsMax) };
    this.#armed.set(point, { terms, ...action, hits: 0 });
    return DONE;
  }
}
