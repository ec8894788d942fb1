/** Overrides methods of an object without modifying it. */

/** A proxy of `thing` with some methods replaced. The object's internal calls still reach the originals. */
export function withMethods<Thing extends object>(thing: Thing, methods: Partial<Thing>): Thing {
  return new Proxy(thing, {
    get: (target, name) => {
      const found: unknown = Reflect.get(name in methods ? methods : target, name);
      return typeof found === "function" ? found.bind(target) : found;
    },
  });
}
