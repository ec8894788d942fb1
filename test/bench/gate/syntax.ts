/** Finds the functions, the branches and the possible one-line mutations in the syntax tree of a source file. */
import { type Node, type SourceFile, SyntaxKind } from "typescript/ast";
import * as is from "typescript/ast/is";
import type { Mutation } from "./mutation.ts";

/** A function's body or a branch. Offsets count from 0, and lines from 1. */
export interface Region {
  readonly kind: "function" | "branch";
  readonly file: string;
  readonly line: number;
  readonly start: number;
  readonly end: number;
  readonly firstLine: string;
}

const SWAPS = [
  ["<", "<="],
  [">", ">="],
  ["===", "!=="],
  ["&&", "||"],
  ["+", "-"],
  ["+=", "-="],
  ["*", "/"],
  ["true", "false"],
  ["Math.min", "Math.max"],
] as const;
const SWAPPED = new Map<string, string>([...SWAPS, ...SWAPS.map(([a, b]) => [b, a] as const)]);
const SHORT_CIRCUITS = ["&&", "||", "??"];
const DELETABLE = [
  SyntaxKind.ExpressionStatement,
  SyntaxKind.ReturnStatement,
  SyntaxKind.ThrowStatement,
  SyntaxKind.BreakStatement,
  SyntaxKind.ContinueStatement,
];

export function regionsOf(file: string, source: SourceFile): readonly Region[] {
  const lines = source.text.split("\n");
  const region = (kind: Region["kind"], head: Node, body: Node): Region => {
    const { line } = source.getLineAndCharacterOfPosition(head.getStart());
    return { kind, file, line: line + 1, start: body.getStart(), end: body.end, firstLine: lines[line].trim() };
  };
  return codeIn(source).flatMap((node) => {
    if (is.isFunctionLikeDeclaration(node) && node.body !== undefined) return [region("function", node, node.body)];
    return branchesOf(node).flatMap((branch) => (branch === undefined ? [] : region("branch", branch, branch)));
  });
}

/** The branches that V8 counts. An `else` that is not written is none. */
function branchesOf(node: Node): readonly (Node | undefined)[] {
  if (is.isIfStatement(node)) return [node.thenStatement, node.elseStatement];
  if (is.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  if (is.isCaseClause(node) || is.isDefaultClause(node)) return [node.statements.at(0)];
  if (is.isCatchClause(node)) return [node.block];
  if (is.isForStatement(node) || is.isForOfStatement(node) || is.isWhileStatement(node)) return [node.statement];
  return is.isBinaryExpression(node) && SHORT_CIRCUITS.includes(node.operatorToken.getText()) ? [node.right] : [];
}

/** Includes the mutations that do not compile. */
export function mutationsOf(file: string, source: SourceFile): readonly Mutation[] {
  const lines = source.text.split("\n");
  return codeIn(source).flatMap((node) => {
    const [replaced, text] = editOf(node) ?? [];
    if (replaced === undefined || replaced.getText().includes("\n")) return [];
    const { line, character } = source.getLineAndCharacterOfPosition(replaced.getStart());
    const before = lines[line];
    const after = before.slice(0, character) + text + before.slice(character + replaced.getText().length);
    return [{ file, line: line + 1, before, after }];
  });
}

function editOf(node: Node): readonly [replaced: Node, text: string] | null {
  if (DELETABLE.includes(node.kind)) return [node, "{}"];
  if (is.isIfStatement(node) || is.isWhileStatement(node)) return negation(node.expression);
  if (is.isConditionalExpression(node)) return negation(node.condition);
  if (isNot(node)) return [node, node.getText().slice(1)];
  if (is.isNumericLiteral(node)) return [node, String(Number(node.text) + 1)];
  if (is.isBigIntLiteral(node)) return [node, `${BigInt(node.text.slice(0, -1)) + 1n}n`];
  // The `*` of a generator is no operator.
  if (node.kind === SyntaxKind.AsteriskToken && !is.isBinaryExpression(node.parent)) return null;
  const swapped = SWAPPED.get(node.getText());
  return swapped === undefined ? null : [node, swapped];
}

/** Null if another edit negates the condition already, which would then be drawn twice as often. */
function negation(condition: Node): readonly [Node, string] | null {
  const isEquality = is.isBinaryExpression(condition) && ["===", "!=="].includes(condition.operatorToken.getText());
  if (isEquality || isNot(condition) || condition.kind === SyntaxKind.TrueKeyword) return null;
  return [condition, `!(${condition.getText()})`];
}

function isNot(node: Node): boolean {
  return is.isPrefixUnaryExpression(node) && node.operator === SyntaxKind.ExclamationToken;
}

/** The nodes below `root` in source order, without types. */
function codeIn(root: Node): readonly Node[] {
  const nodes: Node[] = [];
  const visit = (node: Node): void => {
    if (is.isTypeNode(node) || is.isInterfaceDeclaration(node)) return;
    nodes.push(node);
    node.forEachChild(visit);
  };
  root.forEachChild(visit);
  return nodes;
}
