/** A fixed session that covers every command that both programs have, except `check` and `completion`. */
import type { Step } from "./pair.ts";

/** The servers' flags: a quota that `alarms` exceeds with one request. */
export const SESSION_FLAGS: readonly string[] = ["--quota-backend-bytes=1000000"];

const inFormats = (line: string, ...formats: readonly string[]): string[] =>
  formats.map((each) => `${line} -w ${each}`);
const TXN = 'mod("a") > "0"\n\nput t "x y" --prev-kv\nget a --prefix --count-only\ndel b c --range\n\nget a\n\n';
/** Prints the event's variables, and ends the watch by failing. */
const SHOW = `-- sh -c 'env | grep ^ETCD_WATCH | sort; exit 3'`;

/** The parts run in this order, on one pair of servers. */
export const SESSION: Readonly<Record<string, readonly (Step | string)[]>> = {
  keys: [
    "put a 1",
    'put a2 "x \\"y\\" $(z)"',
    { line: "put b", stdin: "two\nlines é\0" },
    "put a 2 --prev-kv -w fields",
    "put -- -k --hex=true",
    ...inFormats("get '' --from-key", "simple", "json", "fields", "protobuf"),
    ...inFormats("get a --prefix --count-only", "simple", "fields"),
    "get a --keys-only --count-only -w fields",
    "get '' --prefix --stream",
    "get a --from-key --stream --limit 2 -w json",
    "get a --prefix --stream --count-only -w fields",
    "get a --prefix --stream --order DESCEND",
    "get '' --prefix --min-create-rev 3 --max-mod-rev 4",
    "get '' --prefix --max-create-rev 3 --min-mod-rev 4",
    { line: "get a --min-mod-rev 5 --max-mod-rev 4", compare: "exit" },
    ...inFormats("txn --hex", "simple", "json", "fields").map((line) => ({ line, stdin: TXN })),
    "del t u --range --prev-kv",
  ],
  flags: [
    "--consistency s --prefix=1 -wjson get a --keys-only=f",
    "--dial-timeout=0s --endpoints $ENDPOINT --endpoints=$ENDPOINT,$ENDPOINT end hashkv",
    { line: "get a", environment: { ETCDCTL_HEX: "1", ETCDCTL_WRITE_OUT: "" } },
    "put a 12345678901234567890 --max-request-bytes 10",
    "get a --max-recv-bytes 10",
    String.raw`--endpoints "\"$ENDPOINT\",\"$ENDPOINT\"" --endpoints "$ENDPOINT,\"$ENDPOINT\"\n" end hashkv`,
    // The unknown flag keeps a list that is wrongly accepted from being dialled.
    ...['"a', '"a\n', '"a""', '"a"b', 'é,a"', '"a", "b"', '\n"a\r\nb"c', '"a\nb', "\n"].map(
      (list) => `get a --endpoints ${JSON.stringify(list)} --bogus`,
    ),
    "get a --bogus=1",
    "get a -z",
    "get a --limit",
    { line: "get a --prefix=maybe", compare: "exit" },
    { line: "alarm list extra", compare: "exit" },
  ],
  watches: [
    ...["simple", "json", "fields", "protobuf"].map(
      (format) => `watch a --prefix --prev-kv --rev 3 -w ${format} ${SHOW}`,
    ),
    { line: `watch --rev 3 ${SHOW}`, environment: { ETCDCTL_WATCH_KEY: "a", ETCDCTL_WATCH_RANGE_END: "b" } },
    { line: "watch a", environment: { ETCDCTL_WATCH_KEY: "a" } },
    "watch a --",
    { line: "watch --rev 3 -- a", compare: "exit" },
    { line: "watch -i", stdin: `\nbogus\nwatch\nwatch b --rev 1 ${SHOW}\n`, keepsInput: true },
    "watch -i",
    "compact 3 -w json",
    ...inFormats("watch a --rev 2", "simple", "json", "fields"),
  ],
  cluster: [
    ...inFormats("member list --consistency s --hex", "table", "json", "fields"),
    { line: "member add second --learner --peer-urls $PEER", captures: "MEMBER", compare: "unordered" },
    "member remove $MEMBER -w json --hex",
    ...inFormats("endpoint hashkv", "table", "json", "fields"),
    ...inFormats("endpoint --cluster health", "simple", "json", "fields"),
    { line: "endpoint health -w table", compare: "numbers" },
    "defrag",
    ...inFormats("endpoint status", "simple", "table", "json", "fields").map(
      (line): Step => ({ line, compare: "numbers" }),
    ),
  ],
  // After `cluster`, because the lease IDs differ between the servers, and so will their hashes.
  leases: [
    { line: "lease grant 600", captures: "LEASE" },
    "put l 1 --lease $LEASE",
    ...inFormats("lease timetolive $LEASE --keys", "simple", "json", "fields"),
    "lease keep-alive --once $LEASE -w json",
    "lease list -w fields --hex",
    "lease revoke $LEASE",
    "lock name -- sh -c 'exit 7'",
  ],
  mirror: [
    "put from/1 x",
    { line: "txn", stdin: "\nput from/2 y\ndel from/1\n\n\n" },
    // Without its prefix, this key is empty, which ends the mirror.
    "put from/ z",
    { line: "make-mirror --prefix from/ --no-dest-prefix --rev 4 --max-txn-ops 1 $ENDPOINT", compare: "exit" },
    "get 1 3 -w json",
    "make-mirror --prefix from/ --dest-prefix to/ --rev 2 $ENDPOINT",
    "make-mirror --no-dest-prefix --dest-prefix to/ $ENDPOINT",
  ],
  auth: [
    "user add root:pw",
    "auth enable",
    "--user root:pw user add alice:x",
    "--user root --password pw user add bob --no-password",
    { line: "--user root:pw user passwd alice --interactive=false", stdin: "true\n", keepsInput: true },
    "--user alice --password=true endpoint health",
    "--user root:pw role get root",
    "--user root:pw role add r",
    "--user root:pw role grant-permission r readwrite a --prefix",
    ...inFormats("--user root:pw role get r", "json", "fields"),
    "--user root:pw user get root --detail",
    "endpoint health",
    "--user root:pw auth disable",
  ],
  alarms: [
    { line: "put big", stdin: "x".repeat(1_100_000) },
    ...inFormats("endpoint health", "simple", "json"),
    "alarm list",
    "alarm disarm",
    "endpoint health",
  ],
};
