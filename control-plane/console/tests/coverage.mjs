// Compares the OpenAPI document with the console's source code.
import ts from "typescript";

/**
 * Matches the OpenAPI description of a field that the server sets. Such a field needs no form
 * control.
 */
const SERVER_MANAGED_PATTERN =
  /^(Ignored in requests|The resource's ID\. Optional in requests|The expected revision)/;

export function parseNodes(file, text) {
  const nodes = [];

  const visit = (node) => {
    nodes.push(node);
    ts.forEachChild(node, visit);
  };

  visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));
  return nodes;
}

/** Returns the API operations that a source file calls, such as `GET /routes`. */
export function findApiCalls(nodes) {
  return nodes.filter(ts.isCallExpression).flatMap((call) => {
    const callee = /^(?:api\.([A-Z]+)|useLoad|useAll)$/.exec(call.expression.getText());
    return callee ? [`${callee[1] ?? "GET"} ${call.arguments[0].text}`] : [];
  });
}

/**
 * Returns the names of the fields that a source file sets. These are its object keys and its `name`
 * attributes.
 */
export function findWrittenFields(nodes) {
  return nodes.flatMap((node) => {
    if (ts.isPropertyAssignment(node) || ts.isShorthandPropertyAssignment(node)) {
      return [node.name.text];
    }

    return ts.isJsxAttribute(node) && node.name.text === "name"
      ? node.initializer.getText().split(/\W+/)
      : [];
  });
}

export const listOperations = ({ paths }) =>
  new Map(
    Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => [
        `${method.toUpperCase()} ${path.replace("/api/v1", "")}`,
        operation,
      ]),
    ),
  );

/** Returns the request fields that have neither a form control nor a documented exception. */
export function uncoveredFields(document, callersByOperation, controls, fieldsWrittenBy) {
  const missingFields = new Set();

  const walk = (schema, name, control) => {
    if (schema.$ref) {
      const schemaName = schema.$ref.split("/").at(-1);
      if (!controls[schemaName]?.reason) {
        walk(document.components.schemas[schemaName], schemaName, {
          in: control.in,
          ...controls[schemaName],
        });
      }
      return;
    }

    for (const subschema of [
      schema.oneOf,
      schema.anyOf,
      schema.allOf,
      schema.items,
      schema.additionalProperties,
    ].flat()) {
      if (subschema) walk(subschema, name, control);
    }

    for (const [field, subschema] of Object.entries(schema.properties ?? {})) {
      if (SERVER_MANAGED_PATTERN.test(subschema.description ?? "") || control.without?.[field]) {
        continue;
      }
      if (!control.in.some((file) => fieldsWrittenBy(file).includes(field))) {
        missingFields.add(`${name}.${field}`);
      }
      walk(subschema, name, control);
    }
  };

  for (const [name, operation] of listOperations(document)) {
    if (!callersByOperation.has(name)) continue;
    for (const { schema } of Object.values(operation.requestBody?.content ?? {})) {
      walk(schema, name, { in: callersByOperation.get(name) });
    }
  }

  return [...missingFields];
}
