/**
 * Compiles a user's regular expression so that a leading `.*` costs linear time. Unchanged, `.*leader` is tried from
 * each character of a line that lacks the word, and reads the rest of the line each time.
 *
 * If a match began in the middle of a run of the repeated characters, another would begin one character earlier, and
 * the leftmost wins. So a lookbehind may rule out those starts, and no match or capture changes.
 *
 * A lookbehind cannot guard the `\S+` of `.*\S+ leads`, which the wildcard tries from each character. But a line can
 * match only if it matches the rest of the expression, so it is searched for that first.
 */

/** An escape, a character class, the opening of a group, a quantifier without an upper bound, or one character. */
const TOKEN = /\\.|\[(?:\\.|[^\\\]])*\]|\((?:\?(?:<?[=!]|<[^>]*>|[a-z-]*:))?|\{\d+,\}|./gs;
const LEADING_WILDCARD = /^\^?\.[*+]\??/;
const CHARACTER_SET = /^(?:\.$|\[|\\[dsw])/i;
const UNBOUNDED = /^(?:[*+]|\{\d+,\})$/;
const REPEATS = /^[*+{]/;
const LOOKAROUND = /^\(\?<?[=!]$/;
const CAPTURE = /^\((?:\?<.*>)?$/s;
const BACKREFERENCE = /^\\[1-9k]$/;

interface Group {
  /** Whether each of its alternatives begins where the whole match does. */
  readonly isLeading: boolean;
  /** Whether the rest of the expression may depend on what the group captures. */
  readonly mayBeReferenced: boolean;
  /** The indexes of the leading repetitions in it. */
  readonly repetitions: number[];
}

/** Has the matches and captures of `new RegExp(source)`. `source` must be valid. */
export function compile(source: string): Pick<RegExp, "exec"> {
  const whole = withGuardedStarts(source);
  if (!LEADING_WILDCARD.test(source)) return whole;
  const restSource = source.replace(LEADING_WILDCARD, "");
  // V8 14.6 misses matches of some expressions with an inner `^`, such as `[^]+?.^|.` in "a", so those are no filter.
  if (restSource.match(TOKEN)?.includes("^")) return whole;
  const rest = compile(restSource);
  return { exec: (line) => rest.exec(line) && whole.exec(line) };
}

/** Puts a lookbehind before each leading repetition. */
export function withGuardedStarts(source: string): RegExp {
  const tokens = source.match(TOKEN) ?? [];
  const leading = new Set(leadingRepetitions(tokens));
  return new RegExp(tokens.map((token, index) => (leading.has(index) ? `(?<!${token})${token}` : token)).join(""));
}

/** The indexes of the character sets that repeat without bound, and that only the start of a match can reach. */
function leadingRepetitions(tokens: readonly string[]): readonly number[] {
  const hasBackreference = tokens.some((token) => BACKREFERENCE.test(token));
  const outer: Group[] = [];
  let group: Group = { isLeading: true, mayBeReferenced: false, repetitions: [] };
  let isAtStart = true;
  for (const [index, token] of tokens.entries()) {
    const next = tokens[index + 1] ?? "";
    if (token.startsWith("(")) {
      isAtStart &&= !LOOKAROUND.test(token);
      outer.push(group);
      group = { isLeading: isAtStart, mayBeReferenced: hasBackreference && CAPTURE.test(token), repetitions: [] };
    } else if (token === "|") isAtStart = group.isLeading;
    else {
      if (isAtStart && CHARACTER_SET.test(token) && UNBOUNDED.test(next)) group.repetitions.push(index);
      isAtStart = false;
    }
    if (token !== ")") continue;
    const { mayBeReferenced, repetitions } = group;
    group = outer.pop() as Group;
    if (!mayBeReferenced && !REPEATS.test(next)) group.repetitions.push(...repetitions);
  }
  return group.repetitions;
}
