/**
 * Raft configurations and single-server changes (Raft dissertation, chapter 4). Changing one voter at a time keeps any
 * old and new majority overlapping, so no joint consensus is needed; etcd's API requires nothing more. A configuration
 * takes effect when its entry is appended, and is reverted if that entry is truncated (section 4.1). Each entry carries
 * the full configuration, so a log can be read from any index.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex, MemberId } from "../../base/ids.ts";
import type { Change, ChangeRefusal, Configuration, Entry } from "../model.ts";

export const EMPTY_CONFIGURATION: Configuration = { voters: [], learners: [] };

/** Maximum number of voters and learners together. etcd recommends at most seven. */
export const MEMBERS_MAX = 32;
const FORMAT = 1;
const HEADER_BYTES = 3;
const ID_BYTES = 8;

const ascending = (a: MemberId, b: MemberId): number => (a < b ? -1 : a > b ? 1 : 0);

/** Builds a configuration with sorted ids. Asserts that none appears twice. */
export function makeConfiguration(voters: readonly MemberId[], learners: readonly MemberId[]): Configuration {
  const all = [...voters, ...learners];
  assert(new Set(all).size === all.length, "a configuration names each member once", { voters, learners });
  assert(all.length <= MEMBERS_MAX, "a configuration is bounded", { members: all.length });
  return { voters: [...voters].sort(ascending), learners: [...learners].sort(ascending) };
}

export function isMember({ voters, learners }: Configuration, id: MemberId): boolean {
  return voters.includes(id) || learners.includes(id);
}

/** Ids of all voters and learners, sorted. */
export function membersOf({ voters, learners }: Configuration): readonly MemberId[] {
  return [...voters, ...learners].sort(ascending);
}

/** Returns the configuration after a change, or the reason why the change is invalid. */
export function applyChange(configuration: Configuration, { kind, member }: Change): Configuration | ChangeRefusal {
  const { voters, learners } = configuration;
  const others = (list: readonly MemberId[]): MemberId[] => list.filter((id) => id !== member);
  if (kind === "add-voter" || kind === "add-learner") {
    if (isMember(configuration, member)) return "member-exists";
    if (voters.length + learners.length >= MEMBERS_MAX) return "too-many-members";
    return kind === "add-voter"
      ? makeConfiguration([...voters, member], learners)
      : makeConfiguration(voters, [...learners, member]);
  }
  if (!isMember(configuration, member)) return "member-unknown";
  if (kind === "update") return makeConfiguration(voters, learners);
  if (kind === "promote") {
    if (!learners.includes(member)) return "not-a-learner";
    return makeConfiguration([...voters, member], others(learners));
  }
  if (voters.length === 1 && voters[0] === member) return "last-voter";
  return makeConfiguration(others(voters), others(learners));
}

/** Whether at most one voter was added or removed, so that every old majority overlaps every new one. */
export function isSingleStep(from: Configuration, to: Configuration): boolean {
  const added = to.voters.filter((id) => !from.voters.includes(id)).length;
  const removed = from.voters.filter((id) => !to.voters.includes(id)).length;
  return added + removed <= 1;
}

/**
 * Encodes a config entry: one byte each for the format, voter count and learner count, then the ids, then `context`.
 */
export function encodeConfigData(configuration: Configuration, context: Uint8Array): Uint8Array {
  const { voters, learners } = configuration;
  const ids = [...voters, ...learners];
  const data = new Uint8Array(HEADER_BYTES + ids.length * ID_BYTES + context.length);
  data.set([FORMAT, voters.length, learners.length]);
  const view = new DataView(data.buffer);
  ids.forEach((id, i) => {
    view.setBigUint64(HEADER_BYTES + i * ID_BYTES, id);
  });
  data.set(context, HEADER_BYTES + ids.length * ID_BYTES);
  return data;
}

/** Decodes a config entry into its configuration and the proposer's context. Throws if the entry is malformed. */
export function decodeConfigEntry(entry: Entry): {
  readonly configuration: Configuration;
  readonly context: Uint8Array;
} {
  const { data, index } = entry;
  assert(entry.kind === "config" && isConfigData(data), "a config entry has our format", { index, format: data[0] });
  const ids = idsIn(data);
  const configuration = makeConfiguration(ids.slice(0, data[1]), ids.slice(data[1]));
  return { configuration, context: data.subarray(HEADER_BYTES + ids.length * ID_BYTES) };
}

/** Whether `decodeConfigEntry` accepts these bytes: at least one voter, no id missing, and none repeated. */
export function isConfigData(data: Uint8Array): boolean {
  const [format, voters = 0, learners = 0] = data;
  const count = voters + learners;
  if (format !== FORMAT || voters === 0 || count > MEMBERS_MAX) return false;
  return data.length >= HEADER_BYTES + count * ID_BYTES && new Set(idsIn(data)).size === count;
}

function idsIn(data: Uint8Array): MemberId[] {
  const view = new DataView(data.buffer, data.byteOffset, data.length);
  const length = view.getUint8(1) + view.getUint8(2);
  return Array.from({ length }, (_, i) => view.getBigUint64(HEADER_BYTES + i * ID_BYTES) as MemberId);
}

interface HistoryItem {
  /** The index of the config entry. For the oldest configuration in the history, the index of the log base. */
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/** Every configuration that the log holds, oldest first; the last one is in effect. */
export class ConfigurationHistory {
  #items: HistoryItem[];

  constructor(index: LogIndex, configuration: Configuration) {
    this.#items = [{ index, configuration: makeConfiguration(configuration.voters, configuration.learners) }];
  }

  get latest(): Configuration {
    return this.#last().configuration;
  }

  /** The index of the latest config entry, or of the log base if there is none. */
  get latestIndex(): LogIndex {
    return this.#last().index;
  }

  /** The configuration before the latest, or null if it was compacted. */
  get previous(): Configuration | null {
    return this.#items.at(-2)?.configuration ?? null;
  }

  #last(): HistoryItem {
    const last = this.#items.at(-1);
    assert(last !== undefined, "some configuration is always in effect");
    return last;
  }

  append(entry: Entry): void {
    if (entry.kind !== "config") return;
    assert(entry.index > this.latestIndex, "configurations follow one another", { index: entry.index });
    const { configuration } = decodeConfigEntry(entry);
    // A joining member starts with an empty configuration, so its first one may add any number of voters.
    const isFirst = this.latest.voters.length === 0;
    assert(isFirst || isSingleStep(this.latest, configuration), "voters change one at a time", {
      index: entry.index,
    });
    this.#items.push({ index: entry.index, configuration });
  }

  /** Drops the configurations at index `from` and later, after the log was truncated. */
  truncate(from: LogIndex): void {
    while (this.latestIndex >= from) this.#items.pop();
  }

  /** The configuration in effect at `index`, which must not be compacted. */
  at(index: LogIndex): Configuration {
    const item = this.#items.findLast((candidate) => candidate.index <= index);
    assert(item !== undefined, "every log index has a configuration", { index });
    return item.configuration;
  }

  /** Drops the history before `index`, the new log base. */
  compact(index: LogIndex): void {
    const configuration = this.at(index);
    this.#items = [{ index, configuration }, ...this.#items.filter((item) => item.index > index)];
  }
}
