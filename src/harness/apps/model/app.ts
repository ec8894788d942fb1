/** The applications of a plan: programs of the user's that run against the cluster. */
import { type AppChecks, verifyOf } from "./checks.ts";

export const RESTART_POLICIES = ["always", "on-failure", "never"] as const;

/** How a fault selects an instance, other than by its name. */
export const INSTANCE_CHOICES = ["holder", "random"] as const;

export interface App extends AppChecks {
  readonly name: string;
  /** The program and its arguments, with placeholders. Without it, the instances are only sets of endpoints. */
  readonly command?: readonly string[] | undefined;
  /** Runs once for each instance, before its first start. */
  readonly prepare?: readonly string[] | undefined;
  readonly count: number;
  /** The working directory. Absolute once the plan has been loaded from a file. */
  readonly dir: string;
  readonly env: Readonly<Record<string, string>>;
  /** The names of variables that the commands get from faultline's environment. Their values are secrets. */
  readonly passEnv?: readonly string[] | undefined;
  /** Whether `env`, the arguments and the configuration files may be shared, apart from recognized secrets. */
  readonly publicSettings?: boolean | undefined;
  /** Patterns of folders that are searched for programs after the PATH. */
  readonly path: readonly string[];
  readonly user?: string | undefined;
  readonly image?: string | undefined;
  /** Which of its own exits an instance is restarted after. */
  readonly restart: (typeof RESTART_POLICIES)[number];
  readonly stopSignal: NodeJS.Signals;
  /** Whether the instances' endpoints are https. */
  readonly tls: boolean;
  /** The files and folders, relative to `dir`, that a pack needs beside those that the commands name. */
  readonly files?: readonly string[] | undefined;
}

/** Every command that the application has. */
export function commandsOf(app: App): readonly (readonly string[])[] {
  const commands = [app.command, app.prepare, app.ready?.command, app.probe?.command, verifyOf(app)?.command];
  return commands.filter((command) => command !== undefined);
}

/** The names of an application's instances: worker-n1, worker-n2 and so on. */
export function instanceNames({ name, count }: Pick<App, "name" | "count">): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${name}-n${index + 1}`);
}

/** A plan's applications in a pack. */
export interface PackedApps {
  /** With working directories that are relative to the pack. */
  readonly apps: readonly App[];
  /** The texts by their paths, relative to the pack. */
  readonly files: Readonly<Record<string, string>>;
  /** A line for each file that was left out or redacted. */
  readonly supply: readonly string[];
}
