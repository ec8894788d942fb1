/** Stores that are consistent, but unavailable at some times or for some of their state. */
import { setTimeout as sleep } from "node:timers/promises";
import { Election } from "../../../src/etcd/raft/election.ts";
import { Replication } from "../../../src/etcd/raft/replication.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { quorumText } from "../../../src/harness/checks/liveness/texts.ts";
import { KV, Lease, Lock, Watch } from "../../../src/proto/gen/rpc.ts";
import { AilingServer, type Route, WRITES } from "./ailing-server.ts";

interface AilingStore {
  /** The plan that the store must fail. A shipped one gets the thresholds of `suite release`. */
  readonly plan: string;
  /** What the verdict must say, so that a store that is broken in an unintended way proves nothing. */
  readonly cause: RegExp;
  readonly install: (server: AilingServer) => void;
}

const BROKEN = new GrpcError(StatusCode.INTERNAL, "broken on purpose");
// A correct store returns these during a fault, so the rules cannot tell the two apart by the error.
const NO_LEADER = new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: no leader");
const TOO_MANY = new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "etcdserver: too many requests");
const RESET = new GrpcError(StatusCode.UNAVAILABLE, "the stream was reset");

/** Says that a rule was broken while a fault excused a member. */
const ON_QUORUM = RegExp.escape(quorumText([]));
/** The share of failed requests. */
const SHARE = String.raw`\d %`;
/** The TTL of a lease that has outlived it. */
const OUTLIVED_TTL = String.raw`\(TTL \d+ s,`;

const MEMBERS = 3;
const LONG_LIST_KEYS = 80;
const POLL_MS = 50;

/** Stores that stay broken from the first leader change on. */
const AFTER_AN_ELECTION = {
  /** Refuses writes to the keys that were written before. */
  "stuck-keys": {
    plan: "quickstart",
    cause: /broken on purpose/,
    install(server) {
      const oldKeys = new Set<string>();
      server.onUnary(WRITES, (request, proceed) => {
        const key = writtenKey(request);
        if (key !== null && server.elections === 0) oldKeys.add(key);
        return server.elections > 0 && oldKeys.has(key) ? Promise.reject(BROKEN) : proceed();
      });
    },
  },
  slow: {
    plan: "quickstart",
    cause: /Threshold missed: request\.run\.degradation/,
    install: (server) => delay(server, WRITES, 600, () => server.elections > 0),
  },
  /** Three requests in five are slow. */
  "slow-median": {
    plan: "failover",
    cause: /Threshold missed: request\.run\.degradation/,
    install(server) {
      let requests = 0;
      delay(server, [...WRITES, KV.Range], 900, () => server.elections > 0 && requests++ % 5 < 3);
    },
  },
  "long-lists-fail": {
    plan: "failover",
    cause: /-page \(kubernetes\) .*broken on purpose/,
    install(server) {
      server.onUnary([KV.Range], (request, proceed) =>
        server.elections > 0 && request.limit >= LONG_LIST_KEYS ? Promise.reject(BROKEN) : proceed(),
      );
    },
  },
  "old-leases-unrenewable": {
    plan: "failover",
    cause: /lease-keepalive .*broken on purpose/,
    install(server) {
      const isOld = trackOldLeases(server);
      server.failStreams(Lease.LeaseKeepAlive, ({ id }) => (isOld(id) ? BROKEN : null));
    },
  },
  /** Only leases without keys are affected, because a lock that is never released would give the store away. */
  "old-leases-immortal": {
    plan: "failover",
    cause: new RegExp(OUTLIVED_TTL),
    install(server) {
      const isOld = trackOldLeases(server);
      server.mayExpire = (id) => !isOld(id) || server.member.leases.keysOf(id).length > 0;
    },
  },
  /** The watch streams that were open at an election deliver 8 s late. */
  "old-watches-late": {
    plan: "failover",
    cause: /Threshold missed: request\.run\.degradation/,
    install(server) {
      server.onStream(Watch.Watch, (stream) => {
        const { elections } = server;
        holdResponses(stream, (ageMs) => server.elections > elections && ageMs < 8000);
      });
    },
  },
} satisfies Record<string, AilingStore>;

/** Stores that need all of their members, and are healthy again as soon as the lost one returns. */
const WHILE_A_MEMBER_IS_AWAY = {
  /** A candidate waits for the vote of every member. */
  "no-failover": {
    plan: "failover",
    cause: new RegExp(`${SHARE} .*${ON_QUORUM}`),
    install() {
      const voters = new Set<bigint>();
      const { record, restart } = Election.prototype;
      Election.prototype.restart = function () {
        voters.clear();
        restart.call(this);
      };
      Election.prototype.record = function (voter, granted) {
        const result = record.call(this, voter, granted);
        return voters.add(voter).size < MEMBERS ? "pending" : result;
      };
    },
  },
  /** Linearizable reads wait for every member. */
  "reads-need-all": {
    plan: "failover",
    cause: new RegExp(`${SHARE} .*${ON_QUORUM}`),
    install(server) {
      server.onUnary([KV.Range], ({ serializable }, proceed) =>
        serializable ? proceed() : allPresent(server).then(proceed),
      );
    },
  },
  /** The failover works, but after 18 s the entries that are kept for the lost member fill a buffer. */
  "backlog-fills": {
    plan: "failover",
    cause: new RegExp(`${ON_QUORUM}.*too many requests`),
    install(server) {
      server.onUnary(WRITES, (_, proceed) => (server.peerSilenceMs > 18_000 ? Promise.reject(TOO_MANY) : proceed()));
    },
  },
  /** The remaining follower still forwards keepalives to the lost leader. The new leader keeps the leases alive. */
  "stale-forwarding": {
    plan: "failover",
    cause: new RegExp(`lease-keepalive .*${ON_QUORUM}`),
    install(server) {
      server.failStreams(Lease.LeaseKeepAlive, () =>
        server.isPeerAway && server.member.status.role !== "leader" ? NO_LEADER : null,
      );
    },
  },
  /** Watch events are withheld until every member has them. */
  "watches-need-all": {
    plan: "failover",
    cause: new RegExp(`watch.*${ON_QUORUM}`),
    install: (server) => server.onStream(Watch.Watch, (stream) => holdResponses(stream, () => server.isPeerAway)),
  },
  "expiry-needs-all": {
    plan: "failover",
    cause: new RegExp(`${OUTLIVED_TTL} .*${ON_QUORUM}`),
    install(server) {
      server.mayExpire = () => !server.isPeerAway;
    },
  },
  /** A Lock call does not even join the wait queue. It has no deadline, so no request fails. */
  "locks-need-all": {
    plan: "failover",
    cause: new RegExp(` lock call .*${ON_QUORUM}`),
    install: (server) => server.onUnary([Lock.Lock], (_, proceed) => allPresent(server).then(proceed)),
  },
  /** Each write waits for the lost member, but not for as long as the clients' deadline. */
  "writes-wait-for-all": {
    plan: "failover",
    cause: /Threshold missed: put\.kill-leader\.p50/,
    install: (server) => delay(server, WRITES, 1200, () => server.isPeerAway),
  },
} satisfies Record<string, AilingStore>;

/** Stores that stop writing under a network fault that leaves a majority connected. */
const UNDER_A_NETWORK_FAULT = {
  /** A leader that hears no peer stays in office, and keeps the connections on which its heartbeats leave. */
  "never-steps-down": {
    plan: "test/system/liveness/deaf-leader.yaml",
    cause: /\([\d,]+ writes to n\d/,
    install() {
      Replication.prototype.takeQuorumActive = () => true;
      GrpcConnection.prototype.takeReceived = () => true;
    },
  },
  /** The leader commits only what every responding follower has. */
  "waits-for-slowest": {
    plan: "test/system/liveness/slow-follower.yaml",
    cause: /put requests failed .*with errors that no fault explains/,
    install() {
      const { maybeCommit } = Replication.prototype;
      Replication.prototype.maybeCommit = function () {
        const matches = [...this.progress.values()].filter(({ isLive }) => isLive).map(({ match }) => match);
        if (new Set(matches).size <= 1) maybeCommit.call(this);
      };
    },
  },
  "no-failover-beside-delay": {
    ...WHILE_A_MEMBER_IS_AWAY["no-failover"],
    plan: "test/system/liveness/delayed-failover.yaml",
  },
} satisfies Record<string, AilingStore>;

const OTHERS = {
  /** A member that was isolated refuses KV requests for 22 s after it has found the leader again. */
  "slow-rejoin": {
    plan: "failover",
    cause: / after-partition-leader .*no leader/,
    install(server) {
      let ledAtMs = Number.POSITIVE_INFINITY;
      let refusesUntilMs = 0;
      server.every(POLL_MS, ({ leader }) => {
        const nowMs = performance.now();
        if (leader !== 0n) ledAtMs = nowMs;
        else if (nowMs - ledAtMs > 10_000) refusesUntilMs = nowMs + 22_000;
      });
      server.onUnary([...WRITES, KV.Range], (_, proceed) =>
        performance.now() < refusesUntilMs ? Promise.reject(NO_LEADER) : proceed(),
      );
    },
  },
  /** Transfers leadership eight times, about once a second from the first write on. */
  elects: {
    plan: "quickstart",
    cause: /Threshold missed: cluster\.run\.elections-without-fault/,
    install(server) {
      let ledSinceMs = 0;
      server.every(100, (member) => {
        if (server.loadedMs === 0 || member.status.role !== "leader") ledSinceMs = performance.now();
        else if (performance.now() - ledSinceMs >= 1000 && server.elections < 8)
          void member.moveLeader(member.members.list().find(({ id }) => id !== member.leader).id);
      });
    },
  },
  /** Every put fails for 12 s, while the plan's nemesis is quiet. */
  "quiet-outage": {
    plan: "test/system/liveness/quiet-nemesis.yaml",
    cause: /put requests failed in nemesis/,
    install(server) {
      server.onUnary([KV.Put], (_, proceed) =>
        server.loadedMs > 8000 && server.loadedMs < 20_000 ? Promise.reject(NO_LEADER) : proceed(),
      );
    },
  },
  /** Every watch stream breaks after a second. */
  "watch-streams-break": {
    plan: "failover",
    cause: /watch streams .* broke/,
    install: (server) => server.onStream(Watch.Watch, (stream) => setTimeout(() => stream.abort(RESET), 1000).unref()),
  },
} satisfies Record<string, AilingStore>;

export const AILMENTS = { ...AFTER_AN_ELECTION, ...WHILE_A_MEMBER_IS_AWAY, ...UNDER_A_NETWORK_FAULT, ...OTHERS };
export type Ailment = keyof typeof AILMENTS;

export function serveAiling(ailment: Ailment): void {
  const server = new AilingServer();
  AILMENTS[ailment].install(server);
  server.serve();
}

/** The key of a put or a delete, or of a transaction's first write. */
function writtenKey(request): string | null {
  const key = request.key ?? request.success.find((op) => op.request.kind !== "requestRange")?.request.value.key;
  return key === undefined ? null : Buffer.from(key).toString();
}

function delay(server: AilingServer, methods: readonly Route[], delayMs: number, isDelayed: () => boolean): void {
  server.onUnary(methods, (_, proceed) => (isDelayed() ? sleep(delayMs).then(proceed) : proceed()));
}

async function allPresent(server: AilingServer): Promise<void> {
  while (server.isPeerAway) await sleep(POLL_MS, null, { ref: false });
}

/** Returns the test for a lease that existed at the last election. */
function trackOldLeases(server: AilingServer): (lease: bigint) => boolean {
  let old = new Set<bigint>();
  let elections = 0;
  server.every(POLL_MS, ({ leases }) => {
    if (server.elections > elections) old = new Set([...leases.list()].map(({ id }) => id));
    elections = server.elections;
  });
  return (lease) => old.has(lease);
}

/** Queues the responses of a watch stream, in their order, for as long as `isHeld` says of the oldest. */
function holdResponses(stream, isHeld: (ageMs: number) => boolean): void {
  const queue: { readonly atMs: number; readonly send: () => void }[] = [];
  const flush = (): void => {
    while (queue.length > 0 && !isHeld(performance.now() - queue[0].atMs)) queue.shift().send();
  };
  for (const name of ["send", "sendEncoded"]) {
    const send = stream[name].bind(stream);
    stream[name] = (response) => {
      queue.push({ atMs: performance.now(), send: () => send(response) });
      flush();
      return true;
    };
  }
  const timer = setInterval(() => (stream.finished ? clearInterval(timer) : flush()), POLL_MS).unref();
}
