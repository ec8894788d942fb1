/** As long as etcd tries to agree on the alarm at least. What took longer may have been refused without one. */
const ALARM_LIMIT_NS = 5e9;

/**
 * What a store without room refuses has no effect, but for the writes by which it gets full: Go etcd carries these out and answers as if it
 * had not (etcd-io/etcd 16659). A member answers so only once all have agreed on the alarm: whatever is sent to it from then on is certainly
 * refused, until somebody's write goes through again.
 */
export class SpaceRefusals {
  /** By client, each of which stays with its member: since when its writes are certainly refused. */
  readonly #sinceNs = new Map<number, number>();

  /** A write that takes room was carried out and acknowledged. */
  accepted(): void {
    if (this.#sinceNs.size > 0) this.#sinceNs.clear();
  }

  /** A write of this client was refused for lack of room: whether it certainly had no effect. */
  refused(client: number, startNs: number, endNs: number): boolean {
    const sinceNs = this.#sinceNs.get(client);
    if (sinceNs === undefined && endNs - startNs < ALARM_LIMIT_NS) this.#sinceNs.set(client, endNs);
    return sinceNs !== undefined && startNs >= sinceNs;
  }
}
