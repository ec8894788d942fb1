/** Decides whether the files of a run that are not redacted must be hidden from the host's other users. */
import type { App } from "../apps/model/app.ts";
import type { Plan } from "../model/plan.ts";
import { secretsInFilesOf } from "./files.ts";
import { secretsIn } from "./find.ts";
import { addSecretsOfPlan, withheldQuotedIn } from "./known.ts";
import { settingsInFilesOf } from "./setting-files.ts";
import { isFileIn, screenedValuesIn } from "./supplied.ts";
import { isOrdinary } from "./withheld.ts";

/**
 * Whether the plan, `passEnv` or an application's files supply a secret. A withheld value counts as one unless it is an
 * ordinary word, such as "INFO". So does whatever a `prepare` command may write, because the first logs exist by then.
 * It reads the applications' files, so call it only with the user's consent.
 */
export function suppliesSecret(plan: Plan): boolean {
  const { apps = [] } = plan;
  addSecretsOfPlan(plan);
  return (
    [...secretsIn(plan)].length > 0 ||
    withheldQuotedIn(JSON.stringify(plan)).length > 0 ||
    apps.some((app) => (app.passEnv ?? []).length > 0 || app.prepare !== undefined || hasSecretInFiles(app))
  );
}

function hasSecretInFiles(app: App): boolean {
  // An application without a command is started by the user, who has not consented to reading its files.
  if (app.command === undefined) return false;
  const isWithheld = (value: string): boolean =>
    !isOrdinary(value) &&
    screenedValuesIn(value, ["apps", "env"], (word) => isFileIn(app.dir, word)).some(
      ({ withheld }) => withheld.length > 0,
    );
  return (
    secretsInFilesOf(app).length > 0 ||
    settingsInFilesOf(app).some(
      ({ name, value, isPrivate }) =>
        [...secretsIn(value, name)].length > 0 || ((isPrivate || !app.publicSettings) && isWithheld(value)),
    )
  );
}
