/** What users write against the library's types: code that must compile, and mistakes that must not. */

/** Precedes every case. */
export const PRELUDE = `import { launchCluster, loadPlan, run } from "faultline";
import type { Duration, FaultInput, FaultRequest, LaunchOptions, LoadedPlan, PhaseInput } from "faultline";
import type { PlanInput, PlanSource, Plugin, RunOptions, TestCluster, TopologyInput } from "faultline";
declare const cluster: TestCluster, plugin: Plugin, record: Record<string, unknown>, text: string, count: number;
const phases = [{ name: "steady", open: { ratePerSecond: 100 }, duration: "2s", mix: { put: 1 } }];
`;

export const VALID: Readonly<Record<string, string>> = {
  "literal faults": `
    cluster.inject({ partition: { isolate: "leader", as: "reject" }, duration: "1s" });
    cluster.inject({ partition: { isolate: ["n1", "n2"] } });
    cluster.inject({ kill: { member: { site: "east" } } });
    cluster.inject({ "rolling-restart": {} });
    cluster.inject({ latency: { between: "n1/n2", delay: "20ms", member: null } });
    cluster.inject({ nemesis: { kinds: { kill: 2, "cut-link": 1 } } });`,
  "every form of a duration": `
    const all: Duration[] = ["0", "1s", "1.5h", ".5s", "250us", "5 s", "1m30s", "1h30m", "1s500ms", "1h2m3s", "1m 30s"];
    cluster.inject({ ring: {}, duration: \`\${count}ms\` });
    cluster.inject({ ring: {}, duration: \`\${text}s\` });`,
  "strings from variables": `
    cluster.inject({ pause: { member: await cluster.leader() }, duration: text });
    for (const member of [await cluster.leader(), "follower"]) cluster.partition(member);
    cluster.inject({ partition: { isolate: [text, "n2"], as: "drop" } });
    cluster.inject({ partition: { isolate: cluster.members.map(({ name }) => name) } });
    cluster.inject({ kill: { member: \`n\${count}\` } });
    for (const as of ["drop", "reject"]) cluster.inject({ bridge: { as } });`,
  "hoisted values": `
    const faults = [{ kill: { member: "leader" }, at: "1s" }, { partition: { isolate: ["n1"], as: "drop" } }, { ring: {} }];
    const topology = { sites: ["east", "west"], rtt: "40ms", links: { "east/west": "1ms" } };
    const plan = { name: "a", runtime: "process", phases, faults, topology, checks: ["watch"] };
    run(plan);
    loadPlan({ ...plan, name: "b", faults: [...faults, { stop: { member: "n1" } }] });
    launchCluster({ topology, prepareFor: faults, log: (line) => line.trim() });
    const options = { topology, prepareFor: faults, members: 5 };
    launchCluster(options);
    for (const fault of faults) cluster.inject(fault);
    faults.map((fault) => cluster.inject({ ...fault, duration: "2s" }));
    faults.map(cluster.inject);
    const named = { kill: { kill: { member: "leader" } }, slow: { latency: { delay: "1ms" } } };
    for (const fault of Object.values(named)) cluster.inject(fault);`,
  "readonly values": `
    const faults = [{ kill: { member: "leader" } }, { partition: { isolate: ["n1", "n2"] } }] as const;
    run({ name: "a", phases, faults });
    run(Object.freeze({ name: "a", phases }));
    launchCluster({ prepareFor: faults, topology: { sites: ["a", "b"], rtt: "1ms" } as const });
    for (const fault of faults) cluster.inject(fault);`,
  "untyped values": `
    run(record);
    run(JSON.parse(text));
    run({ ...record, seed: 1 });
    run({ ...JSON.parse(text), seed: 1 });
    run({ name: record["name"], phases: [record], faults: [record, { ring: {} }], topology: record, flags: record });
    loadPlan({ name: "a", phases: JSON.parse(text), faults: [] as unknown[] });
    cluster.inject(record);
    cluster.inject(JSON.parse(text));
    cluster.inject({ ...record, duration: "1s" });
    cluster.inject({ partition: record });
    cluster.inject({ [text]: { member: "leader" } });
    cluster.inject({ [text]: { member: "leader" }, duration: "1s" });
    cluster.inject(Object.fromEntries([["ring", {}]]));
    launchCluster({ topology: record, prepareFor: [record] });
    const request: FaultRequest = record;
    const options: LaunchOptions = { topology: record, prepareFor: [record] };`,
  "a choice between values": `
    cluster.inject(count > 1 ? { kill: { member: text } } : { ring: {} });
    cluster.inject({ partition: { isolate: count > 1 ? "leader" : [text] } });
    for (const kind of ["kill", "pause"] as const) cluster.inject({ [kind]: { member: "leader" } });
    run(count > 1 ? "short" : { name: "a", phases });
    run({ name: "a", phases, faults: count > 1 ? [{ kill: { member: text } }] : [] });
    run({ name: "a", phases, ...(count > 1 && { faults: [{ kill: { member: text } }] }) });
    run({ name: "a", phases, faults: [{ ring: {} }, ...(count > 1 ? [{ kill: { member: text } }] : [])] });
    run({ name: "a", phases, faults: [...(count > 1 ? [{ ring: {} }] : []), { kill: { member: text } }] });
    run({ name: "a", phases, faults: [{ ring: {} }, ...[{ kill: { member: text } }, { bridge: {} }]] });
    run({ name: "a", phases, faults: [{ ring: {} }, ...[text].map((member) => ({ kill: { member } }))] });
    run({ name: "a", phases, faults: [{ kill: { member: text } }, count > 1 && { ring: {} }].filter((one) => !!one) });
    launchCluster({ topology: count > 1 ? { sites: [text, "b"], rtt: text } : undefined });`,
  "undefined for what is optional": `
    cluster.inject({ partition: { isolate: "leader", as: undefined }, kill: undefined });
    run({ name: "a", phases, seed: undefined, env: { A: process.env["A"] } }, undefined);
    launchCluster({ topology: undefined, prepareFor: undefined });
    launchCluster(undefined);`,
  "maps and extensions": `
    run({ name: "a", phases, "x-shared": { any: 1 }, flags: { "snapshot-count": 100 }, env: { PORT: 80 } });
    run({ name: "a", phases, keys: { valueBytes: { 100: 90, 10000: 10 } }, leases: null });
    run({ name: "a", costs: {} });
    run({ name: "a", phases: [{ name: "a", duration: "1s", closed: { concurrency: 1 }, via: { put: text } }] });`,
  "names, paths and loaded plans": `
    run("short");
    run(text, { seed: 1, log: (line) => line.trim() });
    const loaded = await loadPlan("short");
    run(loaded);
    run({ ...loaded.plan, seed: 2 });`,
  annotations: `
    const fault: FaultInput = { kill: { member: "leader" } };
    const phase: PhaseInput = { name: "a", duration: "1s", closed: { concurrency: 1 }, mix: { put: 1 } };
    const topology = { sites: ["a", "b"], rtt: "1ms" } satisfies TopologyInput;
    const plan: PlanInput = { name: "a", phases: [phase], faults: [fault], topology };
    const request: FaultRequest = fault;
    const source: PlanSource = plan;
    run(plan);
    run({ ...plan, faults: [request] });
    cluster.inject(fault);
    launchCluster({ topology, prepareFor: [fault] });
    interface Mine { kill: { member: string } }
    cluster.inject({} as Mine);
    (await launchCluster({ plugins: [plugin] })).inject({} as Mine);`,
  helpers: `
    const start = (options: LaunchOptions = {}): Promise<TestCluster> => launchCluster({ out: "a", ...options });
    const forward = (options?: LaunchOptions): Promise<TestCluster> => launchCluster(options);
    const hurt = (target: TestCluster, fault: FaultRequest) => target.inject(fault);
    const prepare = (prepareFor: readonly FaultRequest[]) => launchCluster({ prepareFor });
    const gate = (source: PlanSource | LoadedPlan, options?: RunOptions) => run(source, options);
    const load = (source: PlanSource) => loadPlan(source);
    const vary = (changes: Partial<PlanInput>) => run({ name: "a", phases, ...changes });
    hurt(await start({ topology: { sites: ["a", "b"], rtt: text } }), { pause: { member: text } });
    start({ plugins: [plugin], prepareFor: [{ mine: {} }] });
    gate({ name: "a", phases, counter: {} }, { plugins: [plugin] });
    let later: TestCluster;
    (await launchCluster({} as LaunchOptions)).inject({ mine: {} });
    later = await launchCluster();
    later = await launchCluster({ plugins: [plugin] });
    let inferred: Awaited<ReturnType<typeof launchCluster>>;
    inferred = await launchCluster({ members: 1 });
    const first: Parameters<typeof launchCluster>[0] = { members: 1, prepareFor: [{ quota: {} }] };
    const second: Parameters<TestCluster["inject"]>[0] = { ring: {} };
    const third: Parameters<typeof run>[0] = "short";`,
  "exports whose types are inferred": `
    export const start = (options?: LaunchOptions) => launchCluster(options);
    export const brief = (fault: FaultRequest) => ({ ...fault, duration: "1s" });
    export const seeded = (plan: PlanInput) => ({ ...plan, seed: 1 });`,
  plugins: `
    const faults = [{ "slow-responses": { delay: "20ms" }, phase: "steady" }, { nemesis: { kinds: { mine: 1 } } }];
    run({ name: "a", phases, counter: {}, faults, checks: ["counter"] }, { plugins: [plugin] });
    loadPlan({ name: "a", phases, counter: {}, faults, plugins: ["./counter.mjs"] }, { trust: true });
    const plan = { name: "a", phases, counter: {}, faults, plugins: ["./counter.mjs"] };
    run(plan, { trust: true });
    run({ name: "a", phases, counter: {} }, {} as RunOptions);
    run(
      { name: "a", phases, faults: [{ mine: {} }] },
      { plugins: [{ faults: [{ ...plugin.faults![0]!, inject: async (_, { cluster }) => ({ members: [], description: cluster.proxyUrl }) }] }] },
    );
    const extended = await launchCluster({ plugins: ["./counter.mjs"], prepareFor: [{ mine: {} }], log: (line) => line.trim() });
    extended.inject({ "slow-responses": { member: "leader" }, duration: "1s" });
    const annotated: TestCluster<true> = extended;
    const request: FaultRequest<true> = { mine: {} };
    annotated.inject(request);`,
};

/** The code, with « where its only error must be reported, and what the message must say. */
export type Mistake = readonly [code: string, message: RegExp];

const inPlan = (keys: string): string => `run({ name: "a", phases, ${keys} })`;
const inPhase = (keys: string): string => `run({ name: "a", phases: [{ name: "a", duration: "1s", ${keys} }] })`;
const withPlugin = (fault: string): string => `(await launchCluster({ plugins: [plugin] })).inject(${fault})`;

export const MISTAKES: Readonly<Record<string, readonly Mistake[]>> = {
  "a misspelt fault": [
    [`cluster.partition(«"leadr")`, /"leadr".*"leader"/],
    [`cluster.inject({ «partiton: { isolate: "leader" } })`, /'partiton'.*Did you mean to write 'partition'/],
    [`cluster.inject({ «"cut-client": { member: text } })`, /"cut-client".* does not exist in type 'FaultInput/],
    [`(await launchCluster({ members: 3 })).inject({ «puase: {} })`, /'puase'/],
    [`launchCluster({ prepareFor: [{ «qouta: {} }] })`, /'qouta'/],
    [inPlan(`faults: [{ ring: {} }, { «kil: { member: "n1" } }]`), /'kil'.*Did you mean to write 'kill'/],
    [inPlan(`faults: [{ nemesis: { kinds: { «kil: 1 } } }]`), /'kil'.*Did you mean to write 'kill'/],
    [`const fault: FaultInput = { «partiton: {} }`, /'partiton'.*Did you mean to write 'partition'/],
    [`const fault: FaultRequest = { «partiton: {} }`, /'partiton'.*Did you mean to write 'partition'/],
  ],
  "a misspelt workload": [
    [inPlan(`«lokcs: { clients: 2 }`), /'lokcs'.*Did you mean to write 'locks'/],
    [`loadPlan({ name: "a", phases, «lease: {} }, { seed: 1 })`, /'lease'.*Did you mean to write 'leases'/],
    [`const base: PlanInput = { name: "a" }; run({ ...base, «lokcs: {} })`, /Did you mean to write 'locks'/],
    [inPhase(`mix: { «putt: 1 }`), /'putt'.*Did you mean to write 'put'/],
  ],
  "a misspelt key": [
    [`cluster.inject({ partition: { «isolat: "leader" } })`, /'isolat'.*Did you mean to write 'isolate'/],
    [`cluster.inject({ kill: { member: text }, «duraton: "1s" })`, /'duraton'.*Did you mean to write 'duration'/],
    [`cluster.inject({ kill: { member: { «sit: "a" } } })`, /'sit'.*Did you mean to write 'site'/],
    [`cluster.inject({ "rolling-restart": { «member: "n1" } })`, /not assignable to type 'never'/],
    [inPlan(`«treshold: []`), /'treshold'/],
    [inPhase(`open: { «ratePerSec: 1 }`), /'ratePerSec'/],
    [inPlan(`apps: [{ name: "a", view: { prefix: "a", writes: { key: "a", «evry: "1s" } } }]`), /'evry'.*'every'/],
    [`launchCluster({ topology: { sites: ["a"], rtt: "1ms", «leadr: "a" } })`, /'leadr'.*'leader'/],
    [`const options: LaunchOptions = { topology: { sites: ["a"], «rttt: "1ms" } }`, /'rttt'.*'rtt'/],
    [`launchCluster({ «membres: 3 })`, /'membres'.*Did you mean to write 'members'/],
    [`run("short", { «sed: 1 })`, /'sed'.*Did you mean to write 'seed'/],
  ],
  "a misspelt key in a variable": [
    [`const fault = { partiton: { isolate: "n1" }, at: "1s" }; cluster.inject(«fault)`, /UnknownKey<"partiton">/],
    [`const faults = [{ ring: {} }, { kil: {}, at: "1s" }]; ${inPlan("«faults")}`, /UnknownKey<"kil">/],
    [`const plan = { name: "a", phases, keys: { count: 1, prefx: "a" } } as const; run(«plan)`, /UnknownKey<"prefx">/],
  ],
  "a wrong choice": [
    [`cluster.inject({ partition: { «isolate: "leadr" } })`, /"leadr".*Did you mean '"leader"'/],
    [`cluster.inject({ partition: { isolate: text, «as: "rejekt" } })`, /"rejekt".*Did you mean '"reject"'/],
    [`cluster.inject({ partition: { «isolate: [text, "n9"] } })`, /Type '"n9"' is not assignable to type '"n1"/],
    [inPlan(`faults: [{ kill: { member: text } }, { kill: { «member: "folower" } }]`), /Did you mean '"follower"'/],
    [`cluster.inject({ latency: { «between: "member" } })`, /Did you mean '"members"'/],
    [
      `const faults = [{ kill: { member: "n1" } }]; ${inPlan(`«faults: [...faults, { kill: { member: "n0" } }]`)}`,
      /"n0"/,
    ],
    [inPlan(`checks: [«"linearisable"]`), /"linearisable".*Did you mean '"linearizable"'/],
    [inPlan(`keys: { «distribution: "zipf" }`), /"zipf"/],
    [inPlan(`«clientTls: "mutal"`), /Did you mean '"mutual"'/],
    [`launchCluster({ prepareFor: [{ disk: { «is: "ful", member: "n1" } }], log: (line) => line })`, /'"full"'/],
    [`const fault = { kill: { member: "leadr" } } as const; cluster.inject(«fault)`, /Did you mean '"leader"'/],
    [`const plan: PlanInput = { name: "a", «runtime: "dokcer" }`, /Did you mean '"docker"'/],
  ],
  "a wrong type of value": [
    [`cluster.inject({ ring: {}, «duration: 1000 })`, /'number' is not assignable to type 'Duration/],
    [`cluster.inject({ ring: {}, «duration: "10" })`, /'"10"' is not assignable to type 'Duration/],
    [`cluster.inject({ latency: { «delay: "2 seconds" } })`, /'"2 seconds"' is not assignable to type 'Duration/],
    [`cluster.inject({ «partition: "leader" })`, /'string' is not assignable to type 'FaultPartitionInput'/],
    [`cluster.inject({ «ring: true })`, /'true'/],
    [`cluster.inject(«"partition")`, /'string' is not assignable to parameter of type 'FaultInput'/],
    [inPlan(`«members: "3"`), /'string' is not assignable to type 'number'/],
    [inPlan(`«members: text`), /'string' is not assignable to type 'number'/],
    [inPlan(`thresholds: [«50]`), /'number' is not assignable to type 'string'/],
    [`launchCluster({ topology: { sites: ["a", "b"], «rtt: 40 } })`, /'number' is not assignable to type 'Duration'/],
    [`launchCluster({ flags: { «"snapshot-count": [1] } })`, /'number\[\]' is not assignable/],
    [`const faults = [{ ring: {} }, { compact: { keep: "0" } }]; ${inPlan("«faults")}`, /'string' is not assignable/],
    [`run("short", «1)`, /no properties in common with type 'RunOptions'/],
    [`run(«42)`, /'number'/],
  ],
  "a missing key": [
    [`cluster.inject({ «kill: {} })`, /'member' is missing/],
    [`run(«{ phases })`, /'name' is missing/],
    [`launchCluster({ «topology: { sites: ["a", "b"] } })`, /'rtt' is missing/],
  ],
  "a mistake in what is built in, despite plugins": [
    [withPlugin(`{ partition: { «isolate: "leadr" } }`), /Did you mean '"leader"'/],
    [withPlugin(`{ mine: {}, «duraton: "1s" }`), /Did you mean to write 'duration'/],
    [withPlugin(`{ partition: { «isolat: "leader" } }`), /Did you mean to write 'isolate'/],
    [
      `run({ name: "a", phases, counter: {}, «members: "3" }, { plugins: [plugin] })`,
      /not assignable to type 'number'/,
    ],
  ],
};
