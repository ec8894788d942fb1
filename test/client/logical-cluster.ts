/** Real members with their gRPC services, and clients that reach them over a faulty network, all in logical time. */
import assert from "node:assert/strict";
import { NO_MEMBER } from "../../src/base/ids.ts";
import { Prng } from "../../src/base/prng.ts";
import { Etcd } from "../../src/client/app/etcd.ts";
import type { ClientOptions } from "../../src/client/client.ts";
import { SILENT } from "../../src/env/trace.ts";
import { type MembershipBackend, serveCluster } from "../../src/etcd/api/cluster.ts";
import { serveHealth } from "../../src/etcd/api/health.ts";
import { authorize } from "../../src/etcd/api/interceptors/authorization.ts";
import { restrictLearner } from "../../src/etcd/api/interceptors/learner.ts";
import { requireLeader } from "../../src/etcd/api/interceptors/require-leader.ts";
import { serveKv } from "../../src/etcd/api/kv.ts";
import { LeaseApi } from "../../src/etcd/api/lease.ts";
import { serveMaintenance } from "../../src/etcd/api/maintenance.ts";
import { WatchApi } from "../../src/etcd/api/watch.ts";
import { AuthInfo } from "../../src/etcd/service/auth-info.ts";
import { LeaseService } from "../../src/etcd/service/lease.ts";
import type { Interceptor } from "../../src/grpc/interceptors.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { ELECTION_MS, MemberCluster, type TestNode } from "../support/members.ts";
import { LogicalNetwork, LogicalTime } from "./logical-network.ts";

export interface TestClient {
  readonly etcd: Etcd;
  readonly network: LogicalNetwork;
}

/** The members are the hosts n1, n2 and so on. */
export class LogicalCluster extends LogicalTime {
  readonly members: MemberCluster;
  /** The hosts that refuse calls as a learner does. */
  readonly learners = new Set<string>();
  readonly #servers = new Map<string, GrpcServer>();
  readonly #calledPaths: string[] = [];
  readonly #networks: LogicalNetwork[] = [];

  static async start(size = 3): Promise<LogicalCluster> {
    const cluster = new LogicalCluster(new MemberCluster(size));
    await cluster.members.serving();
    return cluster;
  }

  private constructor(members: MemberCluster) {
    super(members.clock, () => members.settle());
    this.members = members;
    for (const node of members.nodes) this.#servers.set(`n${node.id}`, this.#serve(node));
  }

  get hosts(): string[] {
    return [...this.#servers.keys()];
  }

  get leader(): string {
    const leader = this.members.leader();
    assert.ok(leader !== null, "there is a leader");
    return `n${leader.id}`;
  }

  get follower(): string {
    return this.hosts.find((host) => host !== this.leader) as string;
  }

  network(): LogicalNetwork {
    const network = new LogicalNetwork(this.clock, this.#servers);
    this.#networks.push(network);
    return network;
  }

  /** A client of all members, with a network of its own. Its first call goes to the first endpoint. */
  connect(options: Partial<ClientOptions> = {}): TestClient {
    const network = this.network();
    const prng = Object.assign(new Prng(this.#networks.length), { below: () => 0 });
    return { network, etcd: new Etcd({ endpoints: this.hosts, network, clock: network.clock, prng, ...options }) };
  }

  /** How many calls of this method, such as "Txn", the members have received. */
  callsOf(name: string): number {
    return this.#calledPaths.filter((path) => path.endsWith(`/${name}`)).length;
  }

  /** All hosts, starting with `host`. */
  startingWith(host: string): string[] {
    return [host, ...this.hosts.filter((other) => other !== host)];
  }

  /** Cuts the member off from its peers. Clients still reach it. */
  isolate(host: string): void {
    this.members.isolate(this.members.node(this.hosts.indexOf(host)));
  }

  /** Stops all traffic of the member, with its connections open, for the clients that exist. */
  freeze(host: string): void {
    this.isolate(host);
    for (const network of this.#networks) network.hold([host]);
  }

  heal(): void {
    this.members.heal();
    for (const network of this.#networks) network.release();
  }

  #serve({ id, member, requests }: TestNode): GrpcServer {
    const { clock } = this;
    const callers = new AuthInfo(member, undefined, false);
    const interceptors: readonly Interceptor[] = [
      ({ path }) => ({ started: () => this.#calledPaths.push(path) }),
      restrictLearner(() => this.learners.has(`n${id}`)),
      requireLeader({ clock, electionMs: ELECTION_MS, hasLeader: () => member.leader !== NO_MEMBER }),
      authorize(callers),
    ];
    const server = new GrpcServer({ trace: SILENT, clock, interceptors });
    serveKv(server, requests, callers);
    serveCluster(server, member, requests, {} as MembershipBackend);
    serveMaintenance(server, member, requests, callers, { quotaBytes: null, clock });
    serveHealth(server);
    new WatchApi(server, member, callers);
    new LeaseApi(server, new LeaseService(member, { clock, electionMs: ELECTION_MS, checkQuota: () => null }), callers);
    return server;
  }
}
