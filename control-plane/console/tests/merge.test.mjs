import assert from "node:assert/strict";
import { test } from "node:test";
import { merge } from "../src/api/merge.ts";

/** Returns the merged value and the paths of the conflicts, which are resolved as `side`. */
function mergeAs(side, base, mine, theirs) {
  const paths = [];
  const merged = merge({ base, mine, theirs }, ({ path }) => {
    paths.push(path);
    return side;
  });
  return [merged, paths];
}

test("additions and removals from both sides are kept", () => {
  const result = mergeAs("mine", { a: 1, b: 1 }, { b: 1, c: 1 }, { a: 1, d: { e: 1 } });
  assert.deepEqual(result, [{ c: 1, d: { e: 1 } }, []]);
});

test("a blank field or a number sent as text doesn't conflict", () => {
  const theirs = { title: "Shop", notify: ["ann"], target: 95 };
  assert.deepEqual(
    mergeAs("mine", { target: 99 }, { title: "", notify: [], target: "99" }, theirs),
    [theirs, []],
  );
});

test("only a field that both sides changed differently needs a choice", () => {
  const result = mergeAs("theirs", { a: 1, b: 1, c: 1 }, { a: 2, b: 2 }, { a: 2, b: 3, c: 3 });
  assert.deepEqual(result, [{ a: 2, b: 3, c: 3 }, ["b", "c"]]);
});

test("named list items merge individually, unless the list was reordered", () => {
  const steps = (a, b) => [
    { name: "a", path: a },
    { name: "b", path: b },
  ];
  assert.deepEqual(mergeAs("mine", steps(1, 1), steps(2, 1), steps(1, 3)), [steps(2, 3), []]);
  assert.deepEqual(mergeAs("mine", steps(1, 1), steps(2, 1), steps(1, 1).reverse())[1], [""]);
});

test("a renamed list item merges with a change at another position", () => {
  const list = (...names) => names.map((name) => ({ name }));
  const base = list("a", "b");
  assert.deepEqual(mergeAs("mine", base, list("x", "b"), list("a", "y")), [list("x", "y"), []]);
  assert.deepEqual(mergeAs("mine", base, list("x", "b"), list("y", "b"))[1], [""]);
  assert.deepEqual(mergeAs("mine", base, list("x", "b"), list("a", "b", "c"))[1], [""]);
});
