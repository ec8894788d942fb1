/**
 * Keeps a source target the same for all runs of a command. Each run looks its target up again, and the user may edit
 * the checkout or move the branch in the meantime.
 */

let builds: Map<string, Promise<unknown>> | null = null;

/** Until `command` settles, each source target stays the build that it was at its first use. */
export async function withPinnedSources<Result>(command: () => Promise<Result>): Promise<Result> {
  builds = new Map();
  try {
    return await command();
  } finally {
    builds = null;
  }
}

/** Calls `build`, unless the current command has already done so for `target`. */
export function pinned<Build>(target: string, build: () => Promise<Build>): Promise<Build> {
  const pending = (builds?.get(target) as Promise<Build> | undefined) ?? build();
  builds?.set(target, pending);
  return pending;
}
