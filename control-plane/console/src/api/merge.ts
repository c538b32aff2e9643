// Merges two concurrent edits of one resource, field by field.

type Fields = Record<string, unknown>;
export type Side = "mine" | "theirs";

export interface Versions<T = unknown> {
  /** The version that both edits started from. */
  base: T;
  mine: T;
  theirs: T;
}

/** A field that the two edits changed to different values. */
export interface Conflict {
  /** The field's path, such as `http.body` or `flow.steps[1].path`. */
  path: string;
  mine: unknown;
  theirs: unknown;
}

const isObject = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

const isBlank = (value: unknown): boolean =>
  value === "" || (typeof value === "object" && Object.keys(value ?? {}).length === 0);

/**
 * Ignores the order of keys, and treats null like a missing field. `isLenient` also ignores how forms
 * differ from the API: they send blank values for omitted fields, and numbers as typed.
 */
function normalise(value: unknown, isLenient: boolean): unknown {
  if (isLenient && typeof value === "number") return String(value);
  if (Array.isArray(value)) return value.map((item) => normalise(item, isLenient));
  if (!isObject(value)) return value ?? undefined;

  const entries = Object.keys(value)
    .sort()
    .map((key) => [key, normalise(value[key], isLenient)]);
  return Object.fromEntries(
    entries.filter(([, field]) => field !== undefined && !(isLenient && isBlank(field))),
  );
}

function isEqual(a: unknown, b: unknown, isLenient = false): boolean {
  const serialise = (value: unknown): string => JSON.stringify(normalise({ value }, isLenient));
  return serialise(a) === serialise(b);
}

/** Whether the lists contain the same named items in the same order, such as a flow's steps. */
function areAligned(versions: Versions): versions is Versions<Fields[]> {
  const [first, ...others] = [versions.base, versions.mine, versions.theirs].map((list) =>
    Array.isArray(list) && list.every((item) => item?.name) ? list.map(({ name }) => name) : null,
  );
  return first !== null && others.every((names) => isEqual(names, first));
}

/**
 * Whether the lists of objects have the same length, and no position was changed by both sides. That
 * covers renaming one item while someone else edits another.
 */
function areChangedApart(versions: Versions): versions is Versions<Fields[]> {
  const { base, mine, theirs } = versions;
  if (!Array.isArray(base) || !Array.isArray(mine) || !Array.isArray(theirs)) return false;
  if (mine.length !== base.length || theirs.length !== base.length) return false;

  return base.every(
    (item, index) =>
      isObject(item) && (isEqual(theirs[index], item) || isEqual(mine[index], item, true)),
  );
}

/** Whether the sides chose different variants of a field that has exactly one, such as `auth.basic`. */
const areDifferentVariants = (path: string, mine: Fields, theirs: Fields): boolean =>
  /(^|\.)auth$/.test(path) && !isEqual(Object.keys(mine), Object.keys(theirs));

/** Returns the merged value. `choose` is called for each conflict, and selects the side to keep. */
export function merge(
  versions: Versions,
  choose: (conflict: Conflict) => Side,
  path = "",
): unknown {
  const { base, mine, theirs } = versions;
  if (isEqual(theirs, base)) return mine;

  if (isObject(mine) && isObject(theirs) && !areDifferentVariants(path, mine, theirs)) {
    const original = isObject(base) ? base : {};
    const entries = Object.keys({ ...mine, ...theirs }).map((key) => {
      const field = { base: original[key], mine: mine[key], theirs: theirs[key] };
      return [key, merge(field, choose, path ? `${path}.${key}` : key)];
    });
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }
  if (areAligned(versions)) {
    return versions.mine.map((item, index) => {
      const field = { base: versions.base[index], mine: item, theirs: versions.theirs[index] };
      return merge(field, choose, `${path}[${index}]`);
    });
  }
  if (areChangedApart(versions)) {
    return versions.theirs.map((item, index) =>
      isEqual(item, versions.base[index]) ? versions.mine[index] : item,
    );
  }

  if (isEqual(mine, base, true) || isEqual(mine, theirs, true)) return theirs;
  return choose({ path, mine, theirs }) === "mine" ? mine : theirs;
}
