/** An application as a role: its programs, and its commands with their placeholders and variables. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { nearest } from "../../../base/nearest.ts";
import { clientUser, PASSWORD } from "../../cluster/credentials.ts";
import { memberDataDir } from "../../cluster/paths.ts";
import { exitText } from "../../cluster/ready.ts";
import type { LaunchRole, RoleMember } from "../../cluster/roles/role.ts";
import type { Command } from "../../cluster/supervisor.ts";
import type { Plan } from "../../model/plan.ts";
import { secretsInFilesOf } from "../../secrets/files.ts";
import { addSecrets, fileWithholder } from "../../secrets/known.ts";
import { expand, placeholdersIn } from "../../targets/file/placeholders.ts";
import { accountOf, findExecutable } from "../../targets/file/programs.ts";
import { type ResolveContext, TargetError } from "../../targets/target.ts";
import { startError } from "../cluster/start-error.ts";
import { type App, commandsOf } from "../model/app.ts";

const PREPARE_TIMEOUT_MS = 120_000;
const PLACEHOLDERS = "endpoints endpoint hosts name index data dir user password cacert tls.cert tls.key".split(" ");
/** The name of `{cacert}` in the data directory. */
export const CA_FILE = "faultline-ca.pem";
/** The name of the role that stands for the members. No application can have it. */
export const STORE = "the store";

/** An application whose programs and user have been found. `image` is absent if it runs as processes. */
export interface FoundApp extends App {
  readonly account: LaunchRole["user"];
  /** The names and values of `passEnv`. */
  readonly passed: readonly (readonly [string, string])[];
  /** The placeholders in its commands and variables. */
  readonly placeholders: readonly string[];
  /** Throws `TargetError`. */
  programOf(written: string): string;
  /** Reads its files again, now also those in an instance's data directory. Throws `TargetError`. */
  withholdFiles(dataDir: string): void;
}

/** What differs between the instances of an application. */
export interface InstanceValues {
  readonly endpoints: readonly string[];
  /** By placeholder, such as "port.http". */
  readonly ports: ReadonlyMap<string, number>;
}

/** Rejects with `TargetError`, or with the signal's reason. */
export async function findApp(app: App, plan: Plan, context: ResolveContext): Promise<FoundApp> {
  const { name, dir, path, command = [], prepare = [], user } = app;
  const owner = `application ${name}`;
  if (statSync(dir, { throwIfNoEntry: false })?.isDirectory() !== true && command.length > 0)
    throw new TargetError(`${owner}: ${dir} is not a folder`);
  const placeholders = placeholdersOf(app, commandsOf(app));
  for (const placeholder of placeholders) {
    const reason = whyNoValue(placeholder, app, plan);
    if (reason !== null)
      throw new TargetError(`${owner}: {${placeholder}} ${reason}, or write {{${placeholder}}} for the text`);
  }
  const passed = passedVariables(app, context.environment);
  if (command.length > 0) addSecrets([...passed.map(([, value]) => value), ...secretsInFilesOf(app)]);
  const readFiles = fileWithholder(app, plan, context.environment);
  const withholdFiles = (dataDir?: string): void => {
    try {
      readFiles(dataDir);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      throw new TargetError(
        `${owner}: its files have too many values to withhold: if none is secret, set publicSettings`,
      );
    }
  };
  if (command.length > 0) withholdFiles();
  const image = plan.runtime === "docker" ? app.image : undefined;
  const search = { owner, folder: dir, path, environment: context.environment };
  const programOf = (written: string): string => (image === undefined ? findExecutable(written, search) : written);
  // `prepare` may create the program, so one with a placeholder is looked up when it is started.
  for (const [program] of [command, prepare, app.ready?.command ?? [], app.probe?.command ?? []])
    if (program?.includes("{") === false) programOf(program);
  const ids = await accountOf(owner, user, context, plan.runtime);
  return {
    ...app,
    image,
    account: ids === null ? undefined : { ...ids, name: user as string },
    passed,
    placeholders,
    programOf,
    withholdFiles,
  };
}

/** A line for each placeholder that a run would refuse, or would accept although it resembles another. */
export function placeholderWarnings(app: App, plan: Plan): readonly string[] {
  const ports = placeholdersOf(app, [app.command ?? [], app.prepare ?? []]).filter((name) => name.startsWith("port."));
  const known = [...PLACEHOLDERS, ...ports];
  return [...new Set(placeholdersOf(app, commandsOf(app)))].flatMap((placeholder) => {
    const reason = whyNoValue(placeholder, app, plan);
    if (reason !== null) return `{${placeholder}} ${reason}`;
    const meant = known.includes(placeholder) ? null : nearest(placeholder, known);
    return meant === null ? [] : `{${placeholder}} may be a misspelling of {${meant}}`;
  });
}

/** The placeholders in `commands` and in the application's variables. */
function placeholdersOf({ env }: App, commands: readonly (readonly string[])[]): readonly string[] {
  return placeholdersIn([...commands.flat(), ...Object.values(env)].map(sparingVariables));
}

/** A variable that `env` sets is not needed, so that `--set` can supply it. Throws `TargetError`. */
function passedVariables({ name, env, passEnv = [] }: App, environment: NodeJS.ProcessEnv): FoundApp["passed"] {
  const needed = passEnv.filter((variable) => !Object.hasOwn(env, variable));
  const unset = needed.filter((variable) => typeof environment[variable] !== "string");
  if (unset.length > 0)
    throw new TargetError(`application ${name}: passEnv: set ${unset.join(", ")} in faultline's environment`);
  return needed.map((variable) => [variable, environment[variable] as string]);
}

/** Escapes `${name}`, which belongs to a shell or a script. */
function sparingVariables(text: string): string {
  return text.replace(/(?<=\$)\{[A-Za-z][\w.-]*\}/g, "{$&}");
}

/** Braces are common in scripts, so only what looks like a misspelt placeholder is refused. */
function whyNoValue(
  placeholder: string,
  { tls }: App,
  { clientTls = false, clients: { users = 0 } }: Plan,
): string | null {
  if (placeholder === "cacert" && !tls && clientTls === false) return "has no value: set `tls: true`";
  // Without `clientTls` these two stay text, which a script may have had before they became placeholders.
  if (["tls.cert", "tls.key"].includes(placeholder) && clientTls === true)
    return "has no value: set `clientTls: mutual`";
  if (["user", "password"].includes(placeholder) && users === 0) return "has no value: set `clients.users`";
  if (PLACEHOLDERS.includes(placeholder)) return null;
  const meant =
    placeholder === "port"
      ? "port.NAME"
      : PLACEHOLDERS.find((known) => known === `${placeholder}s` || `${known}s` === placeholder);
  return meant === undefined ? null : `is not a placeholder: use {${meant}}`;
}

/** The parts of the role that follow from the plan. */
export function appRole(app: FoundApp, valuesOf: (instance: string) => InstanceValues): LaunchRole {
  const { name, count, command = [], prepare, placeholders } = app;
  return {
    name,
    namePrefix: `${name}-`,
    count,
    spares: 0,
    hasApi: false,
    hasLeader: false,
    hasPeers: false,
    links: [STORE],
    peerDialing: "direct",
    peerScheme: "http",
    image: app.image,
    user: app.account,
    folder: placeholders.includes("dir") ? app.dir : undefined,
    stopSignal: app.stopSignal,
    withDescendants: true,
    command: (member) => commandOf(app, command, member, valuesOf(member.instance.name)),
    async prepare(member) {
      if (prepare === undefined) return;
      const { instance, options } = member;
      const late = AbortSignal.timeout(PREPARE_TIMEOUT_MS);
      const ended = AbortSignal.any(options.signal === undefined ? [late] : [late, options.signal]);
      const exit = await member.run(commandOf(app, prepare, member, valuesOf(instance.name)), ended, true);
      options.signal?.throwIfAborted();
      // The command may have written the application's configuration.
      app.withholdFiles(resolve(memberDataDir(options.runDir, instance.name)));
      const failure = late.aborted ? `did not finish within ${PREPARE_TIMEOUT_MS / 1000} s` : exitText(exit);
      if (exit.code !== 0)
        throw startError(`the prepare command of ${instance.name} ${failure}; ${await member.logTail()}`);
    },
  };
}

/** Throws `TargetError` if the program is missing. */
export function commandOf(
  app: FoundApp,
  template: readonly string[],
  { instance, dataDir, keyFolder, options }: RoleMember,
  { endpoints, ports }: InstanceValues,
): Command {
  const login = options.logins && { user: clientUser(0), password: PASSWORD };
  const ownCa = app.tls ? `${dataDir}/${CA_FILE}` : undefined;
  const { cacert = ownCa, cert, key } = options.clusterKeys?.clientFiles(keyFolder) ?? {};
  const all = {
    endpoints: endpoints.join(","),
    endpoint: endpoints[(instance.index - 1) % endpoints.length],
    hosts: endpoints.map((url) => new URL(url).host).join(","),
    name: instance.name,
    index: instance.index,
    data: dataDir,
    dir: app.dir,
    ...(cacert !== undefined && { cacert }),
    // Scripts often have the text {key}, so these two have longer names.
    ...(cert !== undefined && { "tls.cert": cert, "tls.key": key }),
    ...login,
  };
  const values = new Map([...Object.entries(all), ...ports].map(([name, value]) => [name, String(value)]));
  const [program = "", ...args] = template.map((each) => expand(sparingVariables(each), values));
  const flags = { endpoints: all.endpoints, cacert, cert, key, user: login && `${login.user}:${login.password}` };
  // etcdctl refuses a flag that is also set in the environment.
  const forEtcdctl = Object.entries(flags).flatMap(([flag, value]) =>
    value === undefined || args.some((each) => new RegExp(`--${flag}(?![a-z-])`).test(each))
      ? []
      : [[`ETCDCTL_${flag.toUpperCase()}`, value]],
  );
  const environment = {
    ETCD_ENDPOINTS: all.endpoints,
    FAULTLINE_INSTANCE: instance.name,
    // Python holds back its output if that goes to a pipe.
    PYTHONUNBUFFERED: "1",
    ...Object.fromEntries([
      ...forEtcdctl,
      ...app.passed,
      ...Object.entries(app.env).map(([name, value]) => [name, expand(sparingVariables(value), values)]),
    ]),
  };
  return { argv: [app.programOf(program), ...args], environment, image: app.image };
}
