// Compares the API's description with the console's source.
import ts from "typescript";

/** The API takes these back from its own answers. Nobody writes them. */
const RETURNED =
  /^(Ignored in requests|The resource's ID\. Optional in requests|The expected revision)/;

export function nodesOf(file, text) {
  const found = [];
  const visit = (node) => {
    found.push(node);
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));
  return found;
}

/** The operations that a file calls, such as `GET /routes`. */
export function callsIn(nodes) {
  return nodes.filter(ts.isCallExpression).flatMap((call) => {
    const callee = /^(?:api\.([A-Z]+)|useLoad|useAll)$/.exec(call.expression.getText());
    return callee ? [`${callee[1] ?? "GET"} ${call.arguments[0].text}`] : [];
  });
}

/** The keys that a file writes, and the names of its controls. Reading a field, or a comment, does not count. */
export function fieldsIn(nodes) {
  return nodes.flatMap((node) => {
    if (ts.isPropertyAssignment(node) || ts.isShorthandPropertyAssignment(node))
      return [node.name.text];
    return ts.isJsxAttribute(node) && node.name.text === "name"
      ? node.initializer.getText().split(/\W+/)
      : [];
  });
}

export const operationsOf = ({ paths }) =>
  new Map(
    Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => [
        `${method.toUpperCase()} ${path.replace("/api/v1", "")}`,
        operation,
      ]),
    ),
  );

/** The fields of the `called` operations that have neither a control nor a reason. `written` gives the fields of a file. */
export function uncoveredFields(document, called, controls, written) {
  const missing = new Set();
  const walk = (schema, name, control) => {
    if (schema.$ref) {
      const next = schema.$ref.split("/").at(-1);
      if (!controls[next]?.reason)
        walk(document.components.schemas[next], next, { in: control.in, ...controls[next] });
      return;
    }
    for (const part of [
      schema.oneOf,
      schema.anyOf,
      schema.allOf,
      schema.items,
      schema.additionalProperties,
    ].flat()) {
      if (part) walk(part, name, control);
    }
    for (const [field, part] of Object.entries(schema.properties ?? {})) {
      if (RETURNED.test(part.description ?? "") || control.without?.[field]) continue;
      if (!control.in.some((file) => written(file).includes(field)))
        missing.add(`${name}.${field}`);
      walk(part, name, control);
    }
  };
  for (const [name, operation] of operationsOf(document)) {
    if (!called.has(name)) continue;
    for (const { schema } of Object.values(operation.requestBody?.content ?? {}))
      walk(schema, name, { in: called.get(name) });
  }
  return [...missing];
}
