/**
 * Checks an argument against a declared type, as far as the argument's own type allows. No ordinary type can do that:
 * one that accepts a `string` from a variable also accepts the literal "leadr". So a function infers what it was
 * `Given`, and derives its parameter's type from that. The compiler then reports a mistake in its usual words, at the
 * key or value that is wrong. Overloads would bury that message under one for each signature.
 */

declare const unknownKey: unique symbol;
declare const otherKeys: unique symbol;

/** No value has this type. It refuses an unknown key in a variable, where the compiler does not look for one. */
interface UnknownKey<Key> {
  readonly [unknownKey]: Key;
}

/** Marks a declared type that takes any other key with a `Value`. An index signature would refuse interfaces. */
export interface OtherKeys<Value> {
  readonly [otherKeys]?: Value;
}

/** Resolves to `Parameter`. The other branch is never taken, but makes the compiler infer `Given` from `Pattern`. */
export type Inferring<Given, Parameter, Pattern = Given> = [Given, 0] extends [unknown, 1] ? Pattern : Parameter;

/**
 * `Declared`, but with any string where `Given` has a widened one, and with anything where `Given` is untyped. A union
 * in `Given` is taken as a whole, so that a wrong member cannot pass as one of the others.
 */
export type Expected<Given, Declared> = [Given] extends [never]
  ? Declared
  : unknown extends Given
    ? unknown
    : Named<Declared, Alternative<Given, Declared>>;

/** Prefers `Declared` to a copy of it, because messages then show its name. */
type Named<Declared, Derived> = AreSame<Declared, Derived> extends true ? Declared : Derived;
/** Compares by identity, because types that differ in optional keys are assignable to each other. */
type AreSame<A, B> = [A, B] extends [B, A]
  ? (<T>() => T extends A ? 0 : 1) extends <T>() => T extends B ? 0 : 1
    ? true
    : false
  : false;

type List = readonly unknown[];

type Alternative<Given, Declared> = Declared extends string
  ? Declared | Widened<Given>
  : Declared extends List
    ? Items<Extract<Given, List>, Declared[number]>
    : Declared extends object
      ? Fields<Exclude<Extract<Given, object>, List | string>, Declared>
      : Declared;

/** The strings that are not literals: `string`, and patterns such as `n${number}`. */
type Widened<Given> = Given extends string ? (Record<never, never> extends Record<Given, 0> ? Given : never) : never;

/**
 * The items of a literal are checked one by one, so that a widened string in one does not excuse the others. Only a
 * wrong literal is given a tuple type, because the compiler can infer a tuple from a spread and then refuse it as one.
 */
type Items<Given extends List, Item> = [Given] extends [never]
  ? readonly Item[]
  : Given[number][] extends Given
    ? readonly Expected<Given[number], Item>[]
    : [Given] extends [EachItem<Given, Item>]
      ? readonly EachItem<Given, Item>[number][]
      : EachItem<Given, Item>;
type EachItem<Given extends List, Item> = { readonly [Index in keyof Given]: Expected<Given[Index], Item> };

type Fields<Given, Declared> = [Given] extends [never]
  ? Declared
  : string extends KeysOf<Given>
    ? object
    : Named<Declared, { [Key in keyof Declared]: Expected<ValueAt<Given, Key>, Declared[Key]> }> &
        Undeclared<Given, Exclude<KeysOf<Given>, keyof Declared>, ValueAt<Declared, typeof otherKeys>>;

/** Allows those of the undeclared `Keys` that have a `Value`, and refuses the others. */
type Undeclared<Given, Keys extends PropertyKey, Value> = Allowing<KeysWith<Given, Keys, Value>> &
  Refusing<Exclude<Keys, KeysWith<Given, Keys, Value>>>;
type Allowing<Keys extends PropertyKey> = [Keys] extends [never] ? unknown : { readonly [Key in Keys]?: unknown };
type Refusing<Keys> = [Keys] extends [never] ? unknown : UnknownKey<Keys>;

/** Those of `Keys` whose value is a `Value` or is untyped. There are none if `Value` is `never`. */
type KeysWith<Given, Keys, Value> = Keys extends unknown
  ? [ValueAt<Given, Keys> & Value] extends [never]
    ? never
    : [ValueAt<Given, Keys>] extends [Value]
      ? Keys
      : unknown extends ValueAt<Given, Keys>
        ? Keys
        : never
  : never;

export type ValueAt<Given, Key> = Given extends unknown ? Lookup<Given, Key & keyof Given> : never;
type Lookup<Given, Key extends keyof Given> = Key extends unknown ? Given[Key] : never;

/** The compiler gives each object in a list the keys of the others, as `key?: undefined`. Those do not count. */
export type KeysOf<Given> = Given extends unknown
  ? keyof {
      [Key in keyof Given as [unknown] extends [Given[Key]] ? Key : [Given[Key]] extends [undefined] ? never : Key]: 0;
    }
  : never;

/** `Declared` with any string in place of its choices, which an editor still offers. */
export type WithAnyStrings<Declared> = { [Key in keyof Declared]: AnyString<Declared[Key]> };
type AnyString<Declared> = string extends Declared
  ? Declared
  : Declared extends string
    ? Declared | (string & {})
    : Declared extends object
      ? WithAnyStrings<Declared>
      : Declared;
