// Shows instructions for one kind of installation, starting with the kind that the agents report.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { useLoad } from "../api/load";
import { Tabs } from "../parts/form";

const INSTALLATIONS = [
  ["package", "Package"],
  ["one-host", "All-in-one"],
  ["container", "Container"],
  ["binary", "Plain binary"],
] as const;

export type Installation = (typeof INSTALLATIONS)[number][0];

interface InstallationTabsProps {
  /** Omit this for the control plane, which is usually installed in the same way as its agents. */
  region?: string;
  children: (installation: Installation) => ComponentChildren;
}

export function InstallationTabs({ region, children }: InstallationTabsProps): JSX.Element | null {
  const [selected, setSelected] = useState<Installation>();
  const { data, error } = useLoad("/agents", { query: { region, state: "enrolled" } });
  if (!data && !error) return null;

  const capabilities = new Set(data?.items.flatMap((agent) => agent.capabilities));
  // An all-in-one installation also runs the control plane, so it takes precedence.
  const reported = capabilities.has("install:one-host")
    ? "one-host"
    : INSTALLATIONS.find(([kind]) => capabilities.has(`install:${kind}`))?.[0];
  const installation = selected ?? reported ?? "package";

  return (
    <>
      <Tabs
        label="Installed as"
        value={installation}
        options={INSTALLATIONS}
        choose={setSelected}
      />
      {children(installation)}
    </>
  );
}
