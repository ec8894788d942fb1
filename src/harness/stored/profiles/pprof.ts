/** Go's CPU profiles: gzipped protobuf in pprof's format, which includes function names and lines. */
import { gunzipSync, gzipSync } from "node:zlib";
import { type FunctionInput, type LocationInput, Profile, StringTable } from "pprof-format";
import type { Frame, MergedProfile, Stack } from "../../model/profile.ts";

const UNZIPPED_MAX_BYTES: number = 256 * 1024 * 1024;

/** A place in the code: a line in a function, followed by the lines of the callers that it was inlined into. */
type Place = readonly { readonly function: number; readonly line: number }[];

/** Places are merged by name and line, because addresses change with an upgrade. Labels are dropped. */
export class PprofProfile implements MergedProfile {
  durationNs = 0;
  #periodNs = 0;
  readonly #functions = new Interned<Frame>();
  readonly #places = new Interned<Place>();
  readonly #stacks = new Map<string, { readonly places: readonly number[]; samples: number }>();

  add(bytes: Uint8Array): void {
    const profile = Profile.decode(gunzipSync(bytes, { maxOutputLength: UNZIPPED_MAX_BYTES }));
    const text = (index: number | bigint = 0): string => profile.stringTable.strings[Number(index)] ?? "";
    if (text(profile.periodType?.type) !== "cpu") throw new Error("not a CPU profile");
    const functions = new Map(
      profile.function.map(({ id, name, filename, startLine }) => [
        id,
        this.#functions.idOf({ name: text(name), file: text(filename), line: Number(startLine) }),
      ]),
    );
    const places = new Map(
      profile.location.map(({ id, line: lines }) => [
        id,
        this.#places.idOf(
          lines.map(({ functionId, line }) => ({ function: find(functions, functionId), line: Number(line) })),
        ),
      ]),
    );
    const added = profile.sample.map(({ locationId, value }) => ({
      places: locationId.map((id) => find(places, id)),
      samples: Number(value[0]),
    }));
    for (const stack of added) {
      const key = stack.places.join();
      const known = this.#stacks.get(key);
      if (known === undefined) this.#stacks.set(key, stack);
      else known.samples += stack.samples;
    }
    this.durationNs += Number(profile.durationNanos);
    this.#periodNs = Number(profile.period);
  }

  stacks(): readonly Stack[] {
    return [...this.#stacks.values()].map(({ places, samples }) => ({
      frames: places.flatMap((id) => this.#places.get(id).map((line) => this.#functions.get(line.function))),
      samples,
    }));
  }

  encode(): Uint8Array {
    const strings = new StringTable();
    const unit = (type: string, name: string) => ({ type: strings.dedup(type), unit: strings.dedup(name) });
    const functions = this.#functions.values.map(
      ({ name, file, line }, i): FunctionInput => ({
        id: i + 1,
        name: strings.dedup(name),
        systemName: strings.dedup(name),
        filename: strings.dedup(file),
        startLine: line,
      }),
    );
    const locations = this.#places.values.map(
      (place, i): LocationInput => ({
        id: i + 1,
        mappingId: 1,
        line: place.map(({ function: functionId, line }) => ({ functionId, line })),
      }),
    );
    const profile = new Profile({
      sampleType: [unit("samples", "count"), unit("cpu", "nanoseconds")],
      periodType: unit("cpu", "nanoseconds"),
      period: this.#periodNs,
      durationNanos: this.durationNs,
      sample: [...this.#stacks.values()].map(({ places, samples }) => ({
        locationId: [...places],
        value: [samples, samples * this.#periodNs],
      })),
      // Marked as symbolized, so that `go tool pprof` does not look for the binary.
      mapping: [{ id: 1, hasFunctions: true, hasFilenames: true, hasLineNumbers: true, hasInlineFrames: true }],
      location: locations,
      function: functions,
      stringTable: strings,
    });
    return gzipSync(profile.encode());
  }
}

/** Gives equal values the same ID, counting from 1. */
class Interned<Value> {
  readonly values: Value[] = [];
  readonly #ids = new Map<string, number>();

  idOf(value: Value): number {
    const key = JSON.stringify(value);
    if (!this.#ids.has(key)) this.#ids.set(key, this.values.push(value));
    return this.#ids.get(key) as number;
  }

  get(id: number): Value {
    return this.values[id - 1] as Value;
  }
}

function find(ids: ReadonlyMap<number | bigint, number>, id: number | bigint): number {
  const found = ids.get(id);
  if (found === undefined) throw new Error(`the profile refers to the unknown ID ${id}`);
  return found;
}
