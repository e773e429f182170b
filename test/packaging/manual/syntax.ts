// Parses TypeScript sources into an index of functions and calls, and looks names up in it. There is no type
// checker, so a method is identified by its name alone, and a lookup may return more functions than can be called.

import { parseAst } from "rolldown/parseAst";

/** An ESTree node. Its fields depend on its type. */
export interface Node {
  readonly type: string;
  readonly file: string;
  readonly parent: Node | undefined;
  // biome-ignore lint/suspicious/noExplicitAny: the parser's own types would need a cast at every field.
  readonly [field: string]: any;
}

/** What a name stands for: the values that are assigned to it, or a parameter of a function. */
export type Binding =
  { readonly values: readonly Node[] } | { readonly owner: Node; readonly position: number };

const isFunction = (node: Node): boolean => /^(Arrow)?Function(Declaration|Expression)$/.test(node.type);
const isMethod = (fn: Node): boolean =>
  /^(MethodDefinition|Property(Definition)?)$/.test(fn.parent?.type ?? "");

export const isCall = (node: Node): boolean =>
  node.type === "CallExpression" || node.type === "NewExpression";

/** Returns `b` for each of `b`, `a.b` and `{ b: 1 }`. */
export function nameOf(node: Node | undefined): string | undefined {
  return node?.name ?? node?.property?.name ?? node?.key?.name ?? node?.id?.name;
}

export class Syntax {
  readonly nodes: Node[] = [];
  private readonly functions = new Map<string | undefined, Node[]>();
  private readonly calls = new Map<string | undefined, Node[]>();
  /** The declarations of, and assignments to, each name. */
  private readonly writes = new Map<string | undefined, Node[]>();
  private readonly returns = new Map<Node | undefined, Node[]>();

  /** @param sources the text of each file, by its path */
  constructor(sources: ReadonlyMap<string, string>) {
    for (const [file, text] of sources) this.add(parseAst(text, { lang: "ts" }), file, undefined);
  }

  calleesOf(call: Node): Node[] {
    return (this.functions.get(nameOf(call.callee)) ?? []).filter((fn) => mayCall(call, fn));
  }

  callersOf(fn: Node): Node[] {
    return (this.calls.get(functionName(fn)) ?? []).filter((call) => mayCall(call, fn));
  }

  /** Whether the calls of this method cannot be told from those of another one. */
  isAmbiguous(fn: Node): boolean {
    const namesakes = (this.functions.get(functionName(fn)) ?? []).filter(isMethod);
    return isMethod(fn) && fn.parent?.accessibility !== "private" && namesakes.length > 1;
  }

  resultsOf(fn: Node): Node[] {
    return fn.expression === true ? [fn.body] : (this.returns.get(fn) ?? []);
  }

  bindingOf(identifier: Node): Binding {
    const { name } = identifier;
    const writes = this.writes.get(name) ?? [];
    for (let scope = identifier.parent; scope !== undefined; scope = scope.parent) {
      const params: Node[] = isFunction(scope) ? scope.params : [];
      const position = params.findIndex((param) => (param.left ?? param.parameter ?? param).name === name);
      if (position >= 0) return { owner: scope, position };
      if (writes.some((write) => write.type === "VariableDeclarator" && write.parent?.parent === scope))
        return { values: valuesOf(writes.filter((write) => isInside(write, scope))) };
    }
    return { values: valuesOf(writes.filter((write) => isExported(write.parent))) };
  }

  private add(value: object, file: string, parent: Node | undefined): void {
    const children = Object.values(value).filter((child) => typeof child === "object" && child !== null);
    const node = "type" in value ? (Object.assign(value, { file, parent }) as Node) : undefined;
    if (node !== undefined) this.index(node);
    for (const child of children) this.add(child, file, node ?? parent);
  }

  private index(node: Node): void {
    this.nodes.push(node);
    if (isFunction(node)) append(this.functions, functionName(node), node);
    else if (isCall(node)) append(this.calls, nameOf(node.callee), node);
    else if (node.type === "VariableDeclarator") append(this.writes, node.id.name, node);
    else if (node.type === "AssignmentExpression") append(this.writes, node.left.name, node);
    else if (node.type === "ReturnStatement" && node.argument !== null)
      append(this.returns, enclosing(node, isFunction), node.argument);
  }
}

function append<Key>(map: Map<Key, Node[]>, key: Key, node: Node): void {
  if (key !== undefined) map.set(key, [...(map.get(key) ?? []), node]);
}

function enclosing(node: Node, matches: (outer: Node) => boolean): Node | undefined {
  let outer = node.parent;
  while (outer !== undefined && !matches(outer)) outer = outer.parent;
  return outer;
}

const isInside = (node: Node, scope: Node | undefined): boolean =>
  enclosing(node, (outer) => outer === scope) !== undefined;
const isExported = (node: Node | undefined): boolean => node?.parent?.type === "ExportNamedDeclaration";
const valuesOf = (writes: readonly Node[]): Node[] =>
  writes.flatMap((write) => write.init ?? write.right ?? []);
const functionName = (fn: Node): string | undefined => fn.id?.name ?? nameOf(fn.parent);

function mayCall(call: Node, fn: Node): boolean {
  if (call.callee.type === "MemberExpression")
    return isMethod(fn) && (fn.parent?.accessibility !== "private" || call.file === fn.file);
  const declaration = fn.type === "FunctionDeclaration" ? fn : fn.parent?.parent;
  return (
    !isMethod(fn) && (isInside(call, declaration?.parent) || (isExported(declaration) && sees(call, fn)))
  );
}

/** Whether the file of `call` declares or imports the exported function. */
function sees(call: Node, fn: Node): boolean {
  const statements: Node[] = enclosing(call, ({ type }) => type === "Program")?.body;
  const imported = statements.flatMap(({ specifiers }) => specifiers ?? []);
  return call.file === fn.file || imported.some(({ local }) => local.name === functionName(fn));
}
