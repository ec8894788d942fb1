/** Parses and validates the text of a target file. */

import { resolve } from "node:path";
import type { z } from "zod";
import { plural } from "../../model/format.ts";
import { OPERATIONS, type OperationClass } from "../../model/operations.ts";
import { MEMBERS_MAX } from "../../model/plan.ts";
import { ACTIONS, type Loss, lossOf, REVERSALS, type Role } from "../../model/roles.ts";
import { offers, type StoreTraits } from "../../model/store-traits.ts";
import { suggestion } from "../../plan/advice.ts";
import { parseLeniently } from "../../plan/coerce.ts";
import { refuseOtherKind } from "../../plan/file-kind.ts";
import { validationErrorsOf } from "../../plan/issues.ts";
import { isFields, jsonSchemaOf } from "../../plan/json-schema.ts";
import { withoutExtensions } from "../../plan/plan.ts";
import { readPlanText, type ValidationError } from "../../plan/text.ts";
import { secretsIn } from "../../secrets/find.ts";
import { addSecrets, withholdIn } from "../../secrets/known.ts";
import { normalizedEndpoint, whyNotEndpoint } from "../endpoints.ts";
import { placeholdersIn, SECURITY_PLACEHOLDERS } from "./placeholders.ts";
import { type CommandTemplate, type RoleDescription, type TargetDescription, targetFileSchema } from "./schema.ts";
import { roleSettingsOf } from "./settings.ts";

type Path = ValidationError["path"];

const ADDRESSES = ["client", "peer", "metrics"].flatMap((address) => [address, `${address}.port`]);
const ROLE_PLACEHOLDERS = ["name", "index", "data", "dir", "host", "peerUrl", "peers", ...ADDRESSES];
const MEMBER_PLACEHOLDERS = ["name", "index", "host", "others", "dir"];

/** Parses a target file. `file` is only named in errors. Throws `PlanError`, with one located line per error. */
export function parseTargetFile(text: string, file: string): TargetDescription {
  const written = readPlanText(text, file, "target file");
  addSecrets(secretsIn(written.value));
  withholdIn(written.value, namesIn(written.value, file));
  refuseOtherKind(written.value, file, "target file");
  const parsed = parseLeniently(targetFileSchema, withoutExtensions(written.value), written.source);
  if (!parsed.success)
    throw written.toError(validationErrorsOf(parsed.error.issues.map(explained), jsonSchemaOf(targetFileSchema)));
  const errors = [
    ...(parsed.data.members === undefined ? launchErrors(parsed.data) : memberErrors(parsed.data)),
    ...promiseErrors(parsed.data),
    ...lackErrors(parsed.data),
  ];
  if (errors.length > 0) throw written.toError(errors);
  return parsed.data;
}

/** What reports show of a target file, which need not be valid, although its commands may have the same words. */
function namesIn(written: unknown, file: string): string {
  const { name, version, members, roles } = isFields(written) ? written : {};
  const ofRoles = [roles].flat().map((role) => (isFields(role) ? [role["name"], role["image"], role["user"]] : []));
  return JSON.stringify([resolve(file), name, version, members, ofRoles]);
}

/** What plans and faults need to know of each role. */
export function rolesOf(description: TargetDescription): readonly Role[] {
  const { mayLose } = description.availability ?? {};
  const roles = rolesWithoutPromise(description);
  if (mayLose === undefined) return roles;
  const losses = new Map(Object.entries(mayLose));
  return roles.map((role) => ({ ...role, mayLose: losses.get(role.name) ?? 0 }));
}

function rolesWithoutPromise({
  name,
  roles,
  members,
  leader = true,
  commands = {},
}: TargetDescription): readonly Role[] {
  const actions = ACTIONS.filter((action) => commands[action] !== undefined);
  if (members !== undefined)
    return [{ name, count: members.length, hasApi: true, hasLeader: leader, hasPeers: leader, links: [], actions }];
  return roles.map((role, index) => {
    const isServing = index === roles.length - 1;
    const used = placeholdersOf(role);
    const settings = roleSettingsOf(role);
    return {
      name: role.name,
      count: role.count ?? (isServing ? null : 1),
      hasApi: isServing || role.ready === "range" || role.ready === "leader",
      hasLeader: role.ready === "leader" || role.leader !== undefined,
      ...(role.leader !== undefined && { hasLeaderProbe: true }),
      ...(role.health !== undefined && { hasHealthEndpoint: true }),
      ...(role.managed === true && { isManaged: true }),
      hasPeers: used.includes("peers") || role.peerDialing === "redirect",
      ...(role.peerDialing === "redirect" && { isRedirected: true }),
      links: roles.map(({ name }) => name).filter((name) => uses(role, `link.${name}`)),
      ...(settings && { settings }),
    };
  });
}

/** Whether the role's commands or environment use this address, whole or as a port. */
export function uses(role: RoleDescription, address: string): boolean {
  return placeholdersOf(role).some((name) => name === address || name === `${address}.port`);
}

/** The role's commands, each with its key. */
export function commandsOf({
  prepare,
  command,
  ready,
  leader,
}: RoleDescription): readonly (readonly [string, CommandTemplate])[] {
  return Object.entries({ prepare, command, ready, leader }).flatMap(([key, line]) =>
    Array.isArray(line) ? [[key, line] as const] : [],
  );
}

function placeholdersOf(role: RoleDescription): readonly string[] {
  const always = placeholdersIn([...commandsOf(role).flatMap(([, line]) => line), ...Object.values(role.environment)]);
  const optional = placeholdersIn(Object.values(role.argumentsFor ?? {}).flatMap((line) => line ?? []));
  // Optional arguments need their folder and their links, but do not show that a process always listens on a port.
  return [...always, ...optional.filter((name) => name === "dir" || name.startsWith("link."))];
}

/** YAML reads a placeholder without quotes as a map with one empty key. */
function explained(issue: z.core.$ZodIssue): z.core.$ZodIssue {
  const [entry, ...more] = isFields(issue.input) ? Object.entries(issue.input) : [];
  if (issue.code !== "invalid_type" || issue.expected !== "string" || entry?.[1] !== null || more.length > 0)
    return issue;
  return { code: "custom", path: issue.path, message: `put the placeholder in quotes: "{${entry[0]}}"` };
}

function launchErrors(description: TargetDescription): readonly ValidationError[] {
  if (description.roles.length === 0)
    return [{ path: ["roles"], message: "required (a list of roles), or `members` for a cluster that is running" }];
  return [
    ...(["leader", "disposable", "commands"] as const)
      .filter((key) => description[key] !== undefined)
      .map((key) => ({ path: [key], message: "applies only to a running cluster's `members`, not to `roles`" })),
    ...description.roles.flatMap((_, index) => roleErrors(description, index)),
  ];
}

function promiseErrors(description: TargetDescription): readonly ValidationError[] {
  const roles = rolesOf(description);
  const names = roles.map(({ name }) => name);
  const whyInvalid = (name: string, loss: Loss): string | null => {
    const role = roles.find((each) => each.name === name);
    if (role === undefined) return `there is no role ${name} (${names.join(", ")})${suggestion(name, names)}`;
    const count = role.count ?? MEMBERS_MAX;
    if (typeof loss === "number" && loss > count) return `${name} has only ${plural(count, "process", "processes")}`;
    const losesAll = role === roles.at(-1) && lossOf(loss, count) === count;
    return losesAll ? `${name} serves the clients, so one of its processes must remain` : null;
  };
  return Object.entries(description.availability?.mayLose ?? {}).flatMap(([name, loss]) => {
    const message = whyInvalid(name, loss);
    return message === null ? [] : [{ path: ["availability", "mayLose", name], message }];
  });
}

/** Every run reads its keys, and every check needs some write. */
function lackErrors(traits: StoreTraits): readonly ValidationError[] {
  const isOffered = (name: OperationClass): boolean => offers({ traits }, OPERATIONS[name].requires);
  if (isOffered("get-linearizable") && (isOffered("put") || isOffered("update"))) return [];
  return [{ path: ["lacks"], message: "faultline needs range.key, and either put or txn.update, to test a store" }];
}

function memberErrors({
  roles,
  members = [],
  commands = {},
  failOnLog,
}: TargetDescription): readonly ValidationError[] {
  if (roles.length > 0) return [{ path: ["members"], message: "a target file has `roles` or `members`, not both" }];
  if (failOnLog !== undefined)
    return [{ path: ["failOnLog"], message: "applies only to `roles`: faultline has no logs of running `members`" }];
  const endpoints = members.map(({ endpoint }) => normalizedEndpoint(endpoint, "http"));
  return [
    ...endpoints.flatMap((_, index) => {
      const message = whyNotEndpoint(endpoints, index);
      return message === null ? [] : [{ path: ["members", index, "endpoint"], message }];
    }),
    ...ACTIONS.flatMap((action) => {
      const [line, reverse] = [commands[action], REVERSALS[action]];
      if (line === undefined) return [];
      if (reverse !== undefined && commands[reverse] === undefined)
        return [{ path: ["commands", action], message: `requires a \`${reverse}\` command, which reverses it` }];
      return commandErrors(line, MEMBER_PLACEHOLDERS, ["commands", action]);
    }),
  ];
}

function roleErrors({ roles, version }: TargetDescription, index: number): readonly ValidationError[] {
  const role = roles[index] as RoleDescription;
  const earlier = roles.slice(0, index);
  const known = [
    ...ROLE_PLACEHOLDERS,
    ...SECURITY_PLACEHOLDERS,
    ...(version === undefined ? [] : ["version"]),
    ...earlier.flatMap(({ name, count = 1 }) => [`link.${name}`, ...(count === 1 ? [`link.${name}.port`] : [])]),
  ];
  const errors = [
    ...commandsOf(role).flatMap(([key, line]) => commandErrors(line, known, [key])),
    ...Object.entries(role.environment).flatMap(([key, value]) => unknownIn(value, known, ["environment", key])),
    ...securityErrors(role, known, index === roles.length - 1),
    ...unknownIn(role.image ?? "", version === undefined ? [] : ["version"], ["image"]),
  ];
  const reject = (key: string, message: string): void => void errors.push({ path: [key], message });
  if (earlier.some(({ name }) => name === role.name)) reject("name", `duplicate role name "${role.name}"`);
  if (role.managed === true && index === roles.length - 1)
    reject("managed", "the last role serves the clients, so it is the store under test");
  if (role.leader !== undefined && role.ready === "leader")
    reject("leader", "`ready: leader` already finds the leader through Status; remove one of the two");
  if (role.health !== undefined && index < roles.length - 1 && role.ready !== "range" && role.ready !== "leader")
    reject("health", "is compared with a linearizable read, so the role needs `ready: range` or `ready: leader`");
  if (errors.length === 0 && !uses(role, "client"))
    reject("command", "must tell the program where to listen, with {client} or {client.port}");
  const hasPeers = placeholdersOf(role).includes("peers");
  if (errors.length === 0 && hasPeers && !uses(role, "peer"))
    reject("command", "uses {peers}, so it must listen for them on {peer} or {peer.port}");
  if (errors.length === 0 && role.peerDialing === "socks5" && !hasPeers)
    reject("peerDialing", "requires {peers} in the command");
  return errors.map(({ path, message }) => ({ path: ["roles", index, ...path], message }));
}

function securityErrors(
  { argumentsFor = {} }: RoleDescription,
  known: readonly string[],
  isServing: boolean,
): readonly ValidationError[] {
  return Object.entries(argumentsFor).flatMap(([feature, line = []]) => {
    const path = ["argumentsFor", feature];
    if (feature !== "jwt" && !isServing)
      return [{ path, message: "belongs in the last role, which serves the clients" }];
    if (feature === "mutualTls" && argumentsFor.tls === undefined)
      return [{ path, message: "adds to the arguments for `tls`, which are missing" }];
    if ((feature === "revocationList" || feature === "httpListener") && argumentsFor.mutualTls === undefined)
      return [{ path, message: "adds to the arguments for `mutualTls`, which are missing" }];
    return line.flatMap((argument, i) => unknownIn(argument, known, [...path, i]));
  });
}

function commandErrors(line: CommandTemplate, known: readonly string[], path: Path): readonly ValidationError[] {
  const [program = ""] = line;
  if (program === "") return [{ path: [...path, 0], message: "the program's name is empty" }];
  if (/^[^/]*\s|\s-/.test(program))
    return [{ path, message: "no shell splits this text; write a list, such as [program, --flag, value]" }];
  const ofProcess = placeholdersIn([program]).find((name) => known.includes(name) && !/^(dir|version)$/.test(name));
  if (ofProcess !== undefined)
    return [{ path: [...path, 0], message: `a program's name may use {dir} and {version}, but not {${ofProcess}}` }];
  return line.flatMap((argument, i) => unknownIn(argument, known, [...path, i]));
}

function unknownIn(text: string, known: readonly string[], path: Path): readonly ValidationError[] {
  return placeholdersIn([text])
    .filter((name) => !known.includes(name))
    .map((name) => ({ path, message: whyUnknown(name, known) }));
}

function whyUnknown(name: string, known: readonly string[]): string {
  if (name === "version" && !known.includes("others")) return "{version} requires the key `version`";
  if (name.endsWith(".port") && known.includes(name.slice(0, -".port".length)))
    return `{${name}} needs a role with one process; use {${name.slice(0, -".port".length)}}`;
  const advice = suggestion(name, known);
  if (advice === "" && name.startsWith("link.")) return `{${name}} names no role that is listed before this one`;
  return `unknown placeholder {${name}}${advice || `; for the text itself, write {{${name}}}`}`;
}
