/** A cluster in logical time whose members serve the v2 API to requests made in the same process. */
import assert from "node:assert/strict";
import type { MemberId } from "../../../src/base/ids.ts";
import type { Member } from "../../../src/etcd/member/member.ts";
import type { V2Support } from "../../../src/etcd/model.ts";
import { ClusterService } from "../../../src/etcd/service/cluster.ts";
import { withV2 } from "../../../src/etcd/v2/http/routes.ts";
import { Traffic } from "../../../src/etcd/v2/http/traffic.ts";
import { V2Service } from "../../../src/etcd/v2/service.ts";
import type { Http1Handler, Http1Response } from "../../../src/grpc/http1.ts";
import { type ClusterOptions, MemberCluster, type TestNode } from "../../support/members.ts";

/** A response as a client sees it. A streamed body grows until `isEnded`. */
export class Reply {
  readonly status: number;
  readonly index: number;
  text = "";
  isEnded = true;
  /** While false, the client reports backpressure after each write. */
  isReading = true;
  #drained = (): void => {};
  readonly disconnect: () => void;

  constructor({ status, headers, body }: Http1Response, disconnect: () => void) {
    this.status = status;
    this.index = Number(headers?.["x-etcd-index"]);
    this.disconnect = disconnect;
    if (typeof body === "string" || body instanceof Uint8Array) {
      this.text = Buffer.from(body).toString();
      return;
    }
    this.isEnded = false;
    this.#drained = body.begin({
      write: (bytes) => {
        assert.ok(!this.isEnded, "nothing is written after the end");
        this.text += Buffer.from(bytes).toString();
        return this.isReading;
      },
      end: () => {
        this.isEnded = true;
      },
      fail: (error) => assert.ifError(error),
    }).drained;
  }

  get json(): ReturnType<typeof JSON.parse> {
    return JSON.parse(this.text);
  }

  /** The events received so far, each as "ACTION KEY". */
  get events(): readonly string[] {
    const lines = this.text.split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line)).map(({ action, node }) => `${action} ${node.key}`);
  }

  read(): void {
    this.isReading = true;
    this.#drained();
  }
}

export class V2Cluster extends MemberCluster {
  /** What the members' connections say about v2. Default: "yes". */
  readonly support: Map<MemberId, V2Support> = new Map();
  readonly #served = new Map<Member, { readonly service: V2Service; readonly handler: Http1Handler }>();
  readonly #treeMaxBytes: number | undefined;

  constructor(size: number, options: ClusterOptions & { readonly treeMaxBytes?: number } = {}) {
    super(size, options);
    this.#treeMaxBytes = options.treeMaxBytes;
    for (const node of this.nodes) this.serve(node);
  }

  override restart(node: TestNode): void {
    this.serve(node).service.stop();
    super.restart(node);
    this.serve(node);
  }

  serve(node: TestNode): { readonly service: V2Service; readonly handler: Http1Handler } {
    const { member, requests } = node;
    const known = this.#served.get(member);
    if (known !== undefined) return known;
    const { clock } = this;
    const service = new V2Service({
      member,
      clock,
      peers: () => new Map([...node.peers.keys()].map((id) => [id, this.support.get(id) ?? "yes"])),
      checkQuota: (bytes) => requests.checkQuota(bytes),
      ...(this.#treeMaxBytes !== undefined && { treeMaxBytes: this.#treeMaxBytes }),
    });
    const membership = new ClusterService({ member, clock, connectedSince: () => 0, isStrict: false, learnersMax: 1 });
    const options = { name: `n${node.id}`, member, membership, service, clock, traffic: new Traffic(clock) };
    const served = { service, handler: withV2(options, () => ({ status: 404, body: "" })) };
    this.#served.set(member, served);
    return served;
  }

  /** Starts a request such as "PUT /v2/keys/a?ttl=1", without advancing the clock. */
  async begin(node: TestNode, line: string, body = ""): Promise<Reply> {
    const [, method = "", path = "", rawQuery = ""] = /^(\w+) ([^?]*)\??(.*)$/s.exec(line) ?? [];
    const type = path.startsWith("/v2/members") ? "application/json" : "application/x-www-form-urlencoded";
    let cancel = (): void => {};
    const response = await this.serve(node).handler({
      method,
      path,
      rawQuery,
      query: new URLSearchParams(rawQuery),
      headers: new Map([["content-type", type]]),
      body: Buffer.from(body),
      client: {},
      remote: "",
      whenCancelled: (action) => {
        cancel = action;
      },
    });
    return new Reply(response, () => cancel());
  }

  send(node: TestNode, line: string, body = ""): Promise<Reply> {
    return this.responseTo(this.begin(node, line, body));
  }

  /** Sends `count` requests at once, and asserts that all succeed. */
  async sendMany(node: TestNode, count: number, line: (i: number) => string): Promise<void> {
    const replies = Promise.all(Array.from({ length: count }, (_, i) => this.begin(node, line(i))));
    for (const { status, text } of await this.responseTo(replies)) assert.ok(status < 300, text);
  }

  /** The member's whole v2 state in memory, once it has applied what the leader has. */
  async stateOf(node: TestNode): Promise<object> {
    const applied = (): number | undefined => this.leader()?.member.status.commitIndex;
    await this.until(() => node.member.isServing && node.member.status.appliedIndex === applied(), "caught up");
    const { v2 } = node.member;
    const { index, oldestIndex } = v2.history;
    const events = Array.from({ length: index - oldestIndex + 1 }, (_, i) => v2.history.at(oldestIndex + i));
    const tree = (await this.send(node, "GET /v2/keys?recursive=true&sorted=true")).text;
    return { tree, bytes: v2.tree.bytes, events, members: v2.members };
  }
}

/** Starts a cluster, and returns it with its leader and its followers. */
export async function started(
  ...options: ConstructorParameters<typeof V2Cluster>
): Promise<{ cluster: V2Cluster; leader: TestNode; follower: TestNode; other: TestNode }> {
  const cluster = new V2Cluster(...options);
  const leader = await cluster.serving();
  const [follower = leader, other = leader] = cluster.nodes.filter((node) => node !== leader);
  return { cluster, leader, follower, other };
}
