/**
 * What load balancers and Kubernetes ask over HTTP whether this member is well: `/health` in one word, `/livez` and `/readyz` with a
 * check for each thing that can be wrong, which `?verbose` lists, `?exclude=NAME` leaves out, and `/readyz/NAME` asks for alone.
 */
import { NO_MEMBER } from "../../base/ids.ts";
import type { Http1Request, Http1Response } from "../../grpc/http1.ts";
import { AlarmType, RangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { isEtcdError } from "../errors.ts";
import { SERVER_CALLER } from "../model.ts";
import { alarmName } from "./alarm-text.ts";
import type { ServedMember, ServedRequests } from "./backend-interfaces.ts";
import { type Page, textPage } from "./pages.ts";

/** Comes to what is wrong; null: nothing. */
type Check = () => Promise<string | null>;
type Checks = ReadonlyMap<string, Check>;

/** `probed`: told what each `/health` came to. */
export function probePages(
  member: ServedMember,
  requests: ServedRequests,
  probed: (isWell: boolean) => void,
): ReadonlyMap<string, Page> {
  const read =
    (serializable: boolean): Check =>
    () =>
      readFailure(member, requests, serializable);
  // A member that waits for others is not helped by a new start: it lives.
  const live: Check = async () => (member.isServing ? read(true)() : null);
  const livez: Checks = new Map([["serializable_read", live]]);
  const readyz: Checks = new Map([
    ["data_corruption", async () => corruption(member)],
    ["serializable_read", read(true)],
    ["linearizable_read", read(false)],
    ["non_learner", async () => (member.isLearner ? "not supported for learner" : null)],
  ]);
  return new Map([
    [
      "/health",
      async (request) => {
        const answer = await answerHealth(request, member, requests);
        probed(answer.status === 200);
        return answer;
      },
    ],
    ...checkPages("/livez", livez),
    ...checkPages("/readyz", readyz),
  ]);
}

// -------------------------------------------------------------------------------------------------------------- /health

/** `?exclude=NOSPACE` overlooks an alarm; `?serializable=true` asks about this member alone. */
async function answerHealth(
  { query }: Http1Request,
  member: ServedMember,
  requests: ServedRequests,
): Promise<Http1Response> {
  const serializable = query.get("serializable") === "true";
  const excluded = query.getAll("exclude");
  const alarm = member.status.alarms.map((raised) => alarmName(raised.alarm)).find((name) => !excluded.includes(name));
  if (alarm !== undefined) return health(`ALARM ${alarm}`);
  if (member.isServing && !serializable && member.status.leader === NO_MEMBER) return health("RAFT NO LEADER");
  const failure = await readFailure(member, requests, serializable);
  return health(failure === null ? "" : `RANGE ERROR:${failure}`);
}

function health(reason: string): Http1Response {
  const isWell = reason === "";
  const body = JSON.stringify({ health: String(isWell), reason });
  return isWell ? textPage(200, body) : textPage(503, `${body}\n`);
}

// --------------------------------------------------------------------------------------------------- /livez and /readyz

function checkPages(path: string, checks: Checks): readonly (readonly [string, Page])[] {
  const root: Page = ({ query }) => {
    const excluded = query.getAll("exclude");
    return answerChecks(new Map([...checks].filter(([name]) => !excluded.includes(name))), query.has("verbose"));
  };
  const single = [...checks].map(([name, check]): [string, Page] => [
    `${path}/${name}`,
    ({ query }) => answerChecks(new Map([[name, check]]), query.has("verbose")),
  ]);
  return [[path, root], ...single];
}

async function answerChecks(checks: Checks, verbose: boolean): Promise<Http1Response> {
  let list = "";
  let isWell = true;
  for (const [name, check] of checks) {
    const failure = await check();
    if (failure !== null) isWell = false;
    list += failure === null ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`;
  }
  return isWell ? textPage(200, verbose ? `${list}ok\n` : "ok\n") : textPage(503, `${list}\n`);
}

function corruption({ status }: ServedMember): string | null {
  return status.alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT) ? "alarm activated: CORRUPT" : null;
}

/** A key that need not be there is read. A member that does not serve yet says so at once: who probes would not wait for it. */
async function readFailure(
  member: ServedMember,
  requests: ServedRequests,
  serializable: boolean,
): Promise<string | null> {
  if (!member.isServing) return "this member does not serve yet";
  const request = RangeRequest.create({ key: new Uint8Array(1), limit: 1, keysOnly: true, serializable });
  const read = await requests.range(request, SERVER_CALLER);
  const answer = typeof read === "function" ? read() : read;
  return isEtcdError(answer) ? answer.message : null;
}
