/**
 * Keeps V8's compiled code for classes whose instances are all short-lived. V8 holds the hidden class of an instance
 * only weakly. A full collection that finds no instance, as the one of an idle process does, frees the hidden class and
 * discards every optimized function that has used it. Compiling those again costs more than hundreds of requests.
 */
const kept: object[] = [];

/**
 * Keeps `instance` for the life of the process. Its numeric fields must be small integers in all instances of the
 * class, because V8 replaces the hidden class when a field first holds another number.
 */
export function keepShapeOf(instance: object): void {
  kept.push(instance);
}
