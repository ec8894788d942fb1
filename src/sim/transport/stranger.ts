/**
 * A process that is no member, but dials one and poses as its peer, as after a port has been reused. Nothing that it
 * sends may reach the member: the checkers would report a message, a request or a snapshot that no member has sent.
 */
import type { ClusterId, LogIndex, Term } from "../../base/ids.ts";
import { SILENT } from "../../env/trace.ts";
import { PeerTransport } from "../../etcd/peer/transport.ts";
import { MachineClock } from "../world/clock.ts";
import { machineName, memberId } from "../world/world.ts";
import { INITIAL_STATE, streamsOf, withTurns } from "./environment.ts";
import type { StrangerPlan } from "./plan.ts";
import type { Tcp } from "./tcp.ts";

const ATTEMPTS = 4;
const EVERY_MS = 200;
const UNKNOWN_MACHINE = 98;

/** `number` is its place in the network, and `cluster` is the ID of the members' cluster. */
export function runStranger(tcp: Tcp, number: number, cluster: ClusterId, plan: StrangerPlan): void {
  const { world } = tcp;
  const { target, claimed, wrong } = plan;
  const run = (action: () => void): void => world.attempt("the stranger", action);
  const host = tcp.start(number, run, false);
  const clock = withTurns(new MachineClock(world.scheduler, 1).forProcess(run), world.scheduler, run);
  const from = memberId(claimed);
  const to = memberId(wrong === "recipient" ? UNKNOWN_MACHINE : target);
  const transport = new PeerTransport({
    identity: { cluster: wrong === "cluster" ? ((cluster + 1n) as ClusterId) : cluster, member: from },
    initialState: wrong === "initial state" ? "a backup" : INITIAL_STATE,
    peerUrls: [`http://${machineName(claimed)}:2380`],
    addressesOf: () => [{ host: machineName(target), port: 2380 }],
    heartbeatMs: world.scenario.heartbeatMs,
    electionMs: world.scenario.electionMs,
    network: streamsOf((address) => tcp.connect(host, address)),
    clock,
    trace: SILENT,
    prng: world.rng("stranger"),
  });
  world.count("transport: strangers");
  world.log("faults", () => `${machineName(number)} poses as ${machineName(claimed)}, with the wrong ${wrong}`);
  transport.setPeers(new Map([[to, []]]), new Set());
  const nothing = async (): Promise<null> => null;
  transport.receive({ messages() {}, unreachable() {}, removed() {}, snapshot: nothing, request: nothing });
  const bytes = Uint8Array.of(0xff);
  const attempt = (left: number): void => {
    if (left === 0) {
      void transport.close();
      return;
    }
    transport.send(to, [{ kind: "heartbeat", from, to, term: 1e6 as Term, commit: 0 as LogIndex, readRound: 0 }]);
    void transport.request(to, bytes, EVERY_MS);
    void transport.sendSnapshot(to, { header: bytes, bytes: 1, read: async () => bytes, close: async () => {} });
    clock.after(EVERY_MS, () => attempt(left - 1));
  };
  attempt(ATTEMPTS);
}
