// Lazy loading for code-split components.
import { signal } from "@preact/signals";
import type { ComponentType, JSX } from "preact";
import { useEffect } from "preact/hooks";

/**
 * Shown when a JavaScript chunk fails to load. This can happen after an upgrade, because an open
 * tab still requests the old version's files.
 */
export const ChunkLoadError = (): JSX.Element => (
  <p class="nothing refused" role="alert">
    This section could not be loaded. The control plane may have been upgraded.{" "}
    <button type="button" class="button" onClick={() => location.reload()}>
      Reload
    </button>
  </p>
);

export function lazy<Props extends object>(
  load: () => Promise<ComponentType<Props>>,
): (props: Props) => JSX.Element | null {
  const loadedComponent = signal<ComponentType<Props> | null>(null);
  const hasFailed = signal(false);

  return function Lazy(props) {
    useEffect(() => {
      load().then(
        (component) => {
          loadedComponent.value = component;
        },
        () => {
          hasFailed.value = true;
        },
      );
    }, []);

    const Component = loadedComponent.value;
    if (Component) return <Component {...props} />;
    return hasFailed.value ? <ChunkLoadError /> : null;
  };
}
