// Lets a link such as `/notifications?add=route` open the form for a new resource.
import { useLayoutEffect, useState } from "preact/hooks";
import { query } from "../routes";

export function useAddForm(resource: string): [boolean, (isAdding: boolean) => void] {
  const [isAdding, setAdding] = useState(false);
  const parameters = query.value;

  useLayoutEffect(() => {
    if (parameters.get("add") === resource) setAdding(true);
  }, [parameters, resource]);

  return [isAdding, setAdding];
}
