const STATE = "--initial-cluster-state";
const CLUSTER = "--initial-cluster";
const DIALS = "--peer-dial-override";

/**
 * A member's flags that join a cluster which has been told of it, instead of founding one with all. `peerUrls`: of those that belong to it
 * now, this one among them; etcd wants exactly these.
 */
export function joining(flags: readonly string[], peerUrls: readonly string[]): readonly string[] {
  return among(flags, peerUrls, "existing");
}

/** A member's flags that found a cluster with those at `peerUrls` only, this one among them. */
export function founding(flags: readonly string[], peerUrls: readonly string[]): readonly string[] {
  return among(flags, peerUrls, "new");
}

function among(flags: readonly string[], peerUrls: readonly string[], state: "new" | "existing"): readonly string[] {
  const urls = new Map(entriesOf(flags[flags.indexOf(CLUSTER) + 1] ?? ""));
  const belongs = ([name]: Entry): boolean => peerUrls.includes(urls.get(name) ?? "");
  return flags.map((flag, i) => {
    switch (flags[i - 1]) {
      case STATE:
        return state;
      case CLUSTER:
        return textOf(entriesOf(flag).filter(belongs));
      case DIALS:
        // Who comes later is not known by name yet.
        return textOf(entriesOf(flag).map((entry) => (belongs(entry) ? entry : [urls.get(entry[0]) ?? "", entry[1]])));
      default:
        return flag;
    }
  });
}

/** NAME=URL */
type Entry = readonly [string, string];

function entriesOf(list: string): readonly Entry[] {
  // A single member dials nobody.
  if (list === "") return [];
  return list.split(",").map((entry) => {
    const end = entry.indexOf("=");
    return [entry.slice(0, end), entry.slice(end + 1)];
  });
}

function textOf(entries: readonly Entry[]): string {
  return entries.map((entry) => entry.join("=")).join(",");
}
