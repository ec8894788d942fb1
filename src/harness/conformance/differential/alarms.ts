/** Tracks the active alarms from the servers' replies, and which alarm type etcd 3.4 enforces. */
import { AlarmAction, type AlarmRequest, AlarmType } from "../../../proto/gen/etcdserverpb.ts";

export class RaisedAlarms {
  readonly #members = new Map<AlarmType, Set<bigint>>();
  #enforcedByOld: AlarmType = AlarmType.NONE;

  isRaised(kind: AlarmType): boolean {
    return this.#of(kind).size > 0;
  }

  /** The alarm type that etcd 3.4 enforces. It enforces at most one: see go-releases.ts. */
  get enforcedByOld(): AlarmType {
    return this.#enforcedByOld;
  }

  /** Records an Alarm request that succeeded. */
  record({ action, alarm, memberId }: AlarmRequest): void {
    const members = this.#of(alarm);
    if (action === AlarmAction.ACTIVATE) {
      if (members.size === 0) this.#enforcedByOld = alarm;
      members.add(memberId);
    } else if (action === AlarmAction.DEACTIVATE && members.delete(memberId) && members.size === 0) {
      this.#enforcedByOld = AlarmType.NONE;
    }
  }

  #of(kind: AlarmType): Set<bigint> {
    const members = this.#members.get(kind) ?? new Set();
    this.#members.set(kind, members);
    return members;
  }
}
