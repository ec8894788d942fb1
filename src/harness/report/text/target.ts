/** Words a run's target for display. */

/** The stored `environment.target`, which says "1 members" and stays so for the programs that read it. */
export function formatTarget(target: string): string {
  return target.replace(", 1 members,", ", 1 member,");
}
