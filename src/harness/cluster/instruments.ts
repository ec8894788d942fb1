/** Controls the clocks and sites of instrumented members, through one file each (base/control-file.ts). */
import { closeSync, mkdirSync, openSync, readSync, writeFileSync, writeSync } from "node:fs";
import { join, resolve } from "node:path";
import {
  CERTAIN,
  CLOCK,
  type ClockSetting,
  CONTROL,
  CONTROL_VARIABLE,
  clockSlot,
  encodeClock,
  RULE,
  RULES_MAX,
  SITE,
  SITES_MAX,
  siteHash,
  skewAt,
} from "../../base/control-file.ts";
import { RATE_MAX, RATE_MIN } from "../model/clock.ts";
import { memberDataDir } from "./paths.ts";

/** What one fault does to a member's clocks. */
interface ClockChange {
  readonly rate: number;
  readonly jumpMs: number;
}

/** The sites at which a rule acts for the time being. */
export interface SiteSelection {
  readonly seed: number;
  /** The probability that the seed selects a site. */
  readonly chance: number;
  /** Leaves out sites that the member has visited more often. Default: no limit. */
  readonly visitsMax?: number;
}

/** What a rule stops: it kills the process, or holds the visiting goroutine until the rule is disarmed. */
export type SiteStop = "process" | "goroutine";

/**
 * What a member does at a selected site: it sleeps for up to `sleepMs`, or is stopped once. If `sites` is given, the
 * site's name must contain one of them as consecutive words.
 */
type SiteAction = { readonly sites?: readonly string[] | undefined } & (
  | { readonly sleepMs: number }
  | { readonly stop: SiteStop; readonly visit: number }
);

/** An action that one fault has armed on one member. It selects no site at first, and outlasts restarts. */
export interface SiteRule {
  select(selection: SiteSelection): void;
  /** The number of sleeps so far, by site. */
  sleeps(): ReadonlyMap<string, number>;
  /** Lifts the restriction to the action's `sites`. */
  allowAllSites(): void;
  /** Whether the member has reached the site at which it stops. */
  hasFired(): boolean;
  /** The site at which the member was stopped, or null. A kill counts once the exit has been seen. */
  stoppedAt(): string | null;
  /** Ends the action. The other methods must not be called afterwards. */
  disarm(): void;
}

/** The control files of one cluster's members. They are removed with the members' data. */
export class MemberInstruments {
  readonly #folder: string;
  readonly #files = new Map<string, ControlFile>();

  constructor(runDir: string) {
    this.#folder = resolve(memberDataDir(runDir, "control"));
  }

  of(member: string): ControlFile {
    const known = this.#files.get(member);
    if (known !== undefined) return known;
    mkdirSync(this.#folder, { recursive: true });
    const file = new ControlFile(join(this.#folder, member));
    this.#files.set(member, file);
    return file;
  }
}

/** Every method throws if the file cannot be read or written. */
export class ControlFile {
  readonly #path: string;
  readonly #changes = new Set<ClockChange>();
  #clock: ClockSetting = { sinceNs: 0, skewNs: 0, drift: 0, jumpNs: 0 };
  #version = 0;
  #rulesSoFar = 0;
  /** For each rule in force, by its index: the site of its kill, or null. */
  readonly #armed = new Map<number, string | null>();

  constructor(path: string) {
    this.#path = path;
    // A hole in a mapped file could end the member with SIGBUS on a full disk.
    writeFileSync(path, new Uint8Array(CONTROL.bytes));
  }

  /** The variables for a process of the member. */
  get environment(): Readonly<Record<string, string>> {
    return { [CONTROL_VARIABLE]: this.#path };
  }

  /**
   * Adds or removes a change. Rates multiply, and jumps add up. A new rate is passed to `announce` before it applies if
   * it is higher, and otherwise afterwards, so the clock is never faster than announced. Returns a function that tells
   * whether the member has read its clock since.
   */
  changeClock(change: ClockChange, isActive: boolean, announce: (rate: number) => void): () => boolean {
    if (isActive) this.#changes.add(change);
    else this.#changes.delete(change);
    const changes = [...this.#changes];
    const product = changes.reduce((all, { rate }) => all * rate, 1);
    const rate = Math.min(Math.max(product, RATE_MIN), RATE_MAX);
    const jumpNs = changes.reduce((all, { jumpMs }) => all + jumpMs * 1e6, 0);
    const [before, drift] = [this.#clock, rate - 1];
    if (drift > before.drift) announce(rate);
    const sinceNs = Number(process.hrtime.bigint());
    const version = ++this.#version;
    this.#clock = { sinceNs, skewNs: skewAt(before, sinceNs), drift, jumpNs };
    this.#write(clockSlot(version), encodeClock(this.#clock));
    this.#write(CLOCK.version, words([version]));
    if (drift < before.drift) announce(rate);
    return () => this.#read(CLOCK.seen, 4).readUInt32LE() >= version;
  }

  /** Throws if `RULES_MAX` rules are in force. */
  arm(action: SiteAction): SiteRule {
    const index = Array.from({ length: RULES_MAX }, (_, i) => i).find((i) => !this.#armed.has(i));
    if (index === undefined) throw new Error(`${RULES_MAX} other faults act on this member's sites`);
    const at = ruleOffset(index);
    const hashes = (action.sites ?? []).map(siteHash);
    const rule = Buffer.alloc(RULE.bytes);
    if ("sleepMs" in action) rule.writeUInt32LE(action.sleepMs * 1000, RULE.sleepUs);
    else rule.writeUInt32LE(action.visit, RULE.stopAtVisit);
    const kills = "stop" in action && action.stop === "process";
    rule.writeUInt32LE(Number(kills), RULE.kills);
    rule.writeUInt32LE(++this.#rulesSoFar, RULE.serial);
    rule.writeUInt32LE(hashes.length, RULE.listedCount);
    rule.set(words(hashes), RULE.listed);
    this.#write(at, rule);
    this.#armed.set(index, null);
    this.#writeArmed();
    let isArmed = true;
    return {
      select: ({ seed, chance, visitsMax = 2 ** 32 - 1 }) =>
        this.#write(at + RULE.seed, words([seed, Math.ceil(chance * CERTAIN), visitsMax])),
      sleeps: () => {
        const hits = this.#read(at + RULE.hits, 4 * SITES_MAX);
        const slept = Array.from({ length: SITES_MAX }, (_, site) => site).filter(
          (site) => hits.readUInt32LE(4 * site) > 0,
        );
        return new Map(slept.map((site) => [this.#nameOf(site), hits.readUInt32LE(4 * site)]));
      },
      allowAllSites: () => this.#write(at + RULE.listedCount, words([0])),
      hasFired: () => this.#stopSiteOf(index) !== null,
      stoppedAt: () => (kills ? (this.#armed.get(index) ?? null) : this.#stopSiteOf(index)),
      disarm: () => {
        // The index may belong to another rule by the time of a second call.
        if (isArmed) this.#armed.delete(index);
        isArmed = false;
        this.#writeArmed();
      },
    };
  }

  /** Call at each exit of the member. Returns whether a rule has killed it. */
  acceptKill(): boolean {
    const kills = [...this.#armed].flatMap(([index, known]) => {
      const isKill = this.#read(ruleOffset(index) + RULE.kills, 4).readUInt32LE() !== 0;
      const site = isKill && known === null ? this.#stopSiteOf(index) : null;
      return site === null ? [] : [{ index, site }];
    });
    for (const { index, site } of kills) this.#armed.set(index, site);
    return kills.length > 0;
  }

  #stopSiteOf(rule: number): string | null {
    const site = this.#read(ruleOffset(rule) + RULE.stoppedAt, 4).readUInt32LE() - 1;
    return site < 0 ? null : this.#nameOf(site);
  }

  #nameOf(site: number): string {
    const name = this.#read(CONTROL.sites + site * SITE.bytes + SITE.name, SITE.bytes - SITE.name);
    return name.toString("latin1", 0, name.indexOf(0));
  }

  #writeArmed(): void {
    this.#write(CONTROL.armed, words([[...this.#armed.keys()].reduce((mask, index) => mask | (1 << index), 0)]));
  }

  #write(offset: number, bytes: Uint8Array): void {
    this.#withFile((file) => writeSync(file, bytes, 0, bytes.length, offset));
  }

  #read(offset: number, length: number): Buffer {
    const bytes = Buffer.alloc(length);
    this.#withFile((file) => readSync(file, bytes, 0, length, offset));
    return bytes;
  }

  #withFile(use: (file: number) => void): void {
    const file = openSync(this.#path, "r+");
    try {
      use(file);
    } finally {
      closeSync(file);
    }
  }
}

function ruleOffset(index: number): number {
  return CONTROL.rules + index * RULE.bytes;
}

function words(values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [i, value] of values.entries()) bytes.writeUInt32LE(value, 4 * i);
  return bytes;
}
