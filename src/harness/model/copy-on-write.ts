/** Maps immutable data without copying what stays the same, which in a large value is nearly all of it. */

/** Like `items.map`, but returns `items` itself if no item has changed. */
export function withItems<Item>(items: readonly Item[], map: (item: Item, index: number) => Item): readonly Item[] {
  const mapped = items.map(map);
  return mapped.every((item, i) => item === items[i]) ? items : mapped;
}

/** Maps the key and then the value of each field, in their order. Returns `fields` itself if nothing has changed. */
export function withFields(
  fields: object,
  mapKey: (key: string) => string,
  mapValue: (value: unknown, key: string, newKey: string) => unknown,
): object {
  let entries: [string, unknown][] | null = null;
  const keys = Object.keys(fields);
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i] as string;
    const value = (fields as Readonly<Record<string, unknown>>)[key];
    const newKey = mapKey(key);
    const newValue = mapValue(value, key, newKey);
    if (newKey !== key || newValue !== value) entries ??= Object.entries(fields).slice(0, i);
    entries?.push([newKey, newValue]);
  }
  return entries === null ? fields : Object.fromEntries(entries);
}
