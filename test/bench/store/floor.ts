/**
 * The floor of a request's cost: three Node processes that exchange the messages of Raft and sync its log, with no
 * protocol, state machine or store. What etcd-ts takes beyond that is its own.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { MEMBER_NODE_OPTIONS } from "../../../src/base/node-options.ts";
import type { Owner } from "../../support/owner.ts";
import { killOnExit, temporaryFolder } from "../../support/resources.ts";
import { onMessage, STEP, send } from "./floor-wire.ts";
import { EVENT_METER } from "./metered-process.ts";

const MEMBER = fileURLToPath(new URL("./floor-member.js", import.meta.url));

export class Floor {
  readonly processes: ChildProcess[] = [];
  readonly #sockets: Socket[] = [];
  readonly #waiting = new Map<number, (error: Error | null) => void>();
  #requests = 0;

  /** `owner` ends the processes and removes their files. */
  static async start(owner: Owner): Promise<Floor> {
    const floor = new Floor();
    const folder = temporaryFolder();
    owner.after(async () => {
      for (const socket of floor.#sockets) socket.destroy();
      for (const child of floor.processes) child.kill("SIGKILL");
      rmSync(folder, { recursive: true });
    });
    const ports: string[] = [];
    for (const name of ["n1", "n2", "n3"]) ports.push(await floor.#add([join(folder, name), ...ports.slice(0, 1)]));
    return floor;
  }

  /** Sends a request to the member with this number. Resolves with null when it is answered, or with an error. */
  send(kind: "serializable" | "linearizable" | "write", member: number): Promise<Error | null> {
    return new Promise((resolve) => {
      this.#waiting.set(++this.#requests, resolve);
      send(this.#sockets[member] as Socket, STEP[kind], this.#requests);
    });
  }

  /** Starts a member, and resolves with its port. */
  async #add(args: readonly string[]): Promise<string> {
    const child = fork(MEMBER, args, { execArgv: [...MEMBER_NODE_OPTIONS, "--import", EVENT_METER] });
    killOnExit(child);
    this.processes.push(child);
    const [port] = (await once(child, "message")) as [number];
    const socket = onMessage(connect(port, "127.0.0.1"), (step, request) => {
      if (step !== STEP.done) return;
      this.#waiting.get(request)?.(null);
      this.#waiting.delete(request);
    });
    socket.on("close", () => {
      for (const resolve of this.#waiting.values()) resolve(new Error("a process of the floor has ended"));
    });
    send(socket, STEP.watch, 0);
    this.#sockets.push(socket);
    return String(port);
  }
}
