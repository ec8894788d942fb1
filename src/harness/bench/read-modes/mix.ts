/** Turns the mix of a user's plan into one in which the read modes can be compared. */
import { sum } from "../../../base/sum.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass, readClasses } from "../../model/operations.ts";
import type { Phase } from "../../model/plan.ts";

/** The percentage of all requests that each class has. A class without any is absent. */
export type Mix = Phase["mix"];

/** Without writes no data ages and no watch fires, and the answer rests on the gets. */
export const FLOOR_PERCENTS = { writes: 5, gets: 10 } as const;
export type Floor = keyof typeof FLOOR_PERCENTS;

/** A share that misses its floor only by a rounding error is not raised. */
const ROUNDING = 1e-9;

export const WRITE_CLASSES: readonly OperationClass[] = OPERATION_CLASSES.filter(
  (name) => OPERATIONS[name].request !== "get",
);

export function percentOf(mix: Mix, classes: readonly OperationClass[]): number {
  return sum(classes.map((name) => mix[name] ?? 0));
}

export function hasDeletes(mix: Mix): boolean {
  return WRITE_CLASSES.some((name) => OPERATIONS[name].request === "delete" && name in mix);
}

/** The weights as percentages, with each kind of read split equally between its two modes. */
export function splitMix(weights: Mix): Mix {
  const total = percentOf(weights, OPERATION_CLASSES);
  return mixWith((name) => {
    const { read } = OPERATIONS[name];
    const classes = read === null ? [name] : readClasses(read);
    return (100 * percentOf(weights, classes)) / classes.length / total;
  });
}

/** Raises the writes and the gets of a split mix to their floors, at the expense of all other classes. */
export function withFloors(mix: Mix): { readonly mix: Mix; readonly raised: readonly Floor[] } {
  // Deletes do not count, because they find a key to change only as often as other writes create one.
  const creating = WRITE_CLASSES.filter((name) => OPERATIONS[name].request === "put" && name in mix);
  const classes: Record<Floor, readonly OperationClass[]> = {
    writes: creating.length > 0 ? creating : ["put"],
    gets: readClasses("get"),
  };
  const plannedOf = (floor: Floor): number => percentOf(mix, classes[floor]);
  const scaleOfRest = (floors: readonly Floor[]): number =>
    (100 - sum(floors.map((floor) => FLOOR_PERCENTS[floor]))) / (100 - sum(floors.map(plannedOf)));
  const floorsBelow = (scale: number): readonly Floor[] =>
    (["writes", "gets"] as const).filter((floor) => scale * plannedOf(floor) < FLOOR_PERCENTS[floor] - ROUNDING);
  // Raising one share may push the other below its floor.
  const raised = floorsBelow(scaleOfRest(floorsBelow(1)));
  const percentAt = (name: OperationClass): number => {
    const floor = raised.find((one) => classes[one].includes(name));
    if (floor === undefined) return scaleOfRest(raised) * (mix[name] ?? 0);
    const share = plannedOf(floor) === 0 ? 1 / classes[floor].length : (mix[name] ?? 0) / plannedOf(floor);
    return share * FLOOR_PERCENTS[floor];
  };
  return { mix: mixWith(percentAt), raised };
}

function mixWith(percentAt: (name: OperationClass) => number): Mix {
  const entries = OPERATION_CLASSES.map((name) => [name, percentAt(name)] as const);
  return Object.fromEntries(entries.filter(([, percent]) => percent > 0));
}
