/** Formats alarms as etcd does in status and health responses. */
import { type AlarmMember, AlarmType } from "../../proto/gen/etcdserverpb.ts";
import { nameOfValue } from "../../proto/wire.ts";

export function alarmName(alarm: AlarmType): string {
  return nameOfValue(AlarmType, alarm) ?? String(alarm);
}

/** Formats an alarm like Go's protobuf text output, including the trailing space. */
export function alarmText({ memberId, alarm }: AlarmMember): string {
  return `memberID:${memberId} alarm:${alarmName(alarm)} `;
}
