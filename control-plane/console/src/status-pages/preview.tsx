// A status page as visitors will see it.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { NewStatusPage } from "../api/types";
import { BASE_PATH } from "../base";

/** Typing rests for so long before the preview follows. */
const RESTS_MS = 400;
const STYLE = /<style>:root\{(.*?)\}<\/style>/;

/** Gives what is still empty a text, so that there is a preview from the start. */
const completed = (page: NewStatusPage): NewStatusPage => ({
  ...page,
  name: page.name || "preview",
  title: page.title || "Title",
  host: null,
  password: undefined,
  parts: page.parts?.filter((part) => part.name),
  response_times: page.response_times?.filter((one) => one.region && one.label),
  links: page.links?.filter((link) => link.title && link.url),
  groups: page.groups?.map((group) => ({
    name: group.name || "Group",
    parts: group.parts.filter((part) => part.name),
  })),
});

export function PagePreview({ page }: { page: NewStatusPage }): JSX.Element {
  const [html, setHtml] = useState("");
  const frame = useRef<HTMLIFrameElement>(null);
  useEffect(() => {
    const request = new AbortController();
    const load = async (): Promise<void> =>
      setHtml(
        (
          await answer(
            api.POST("/status-pages/preview", { body: completed(page), signal: request.signal }),
          )
        ).html,
      );
    // While a field is wrong, the last preview stays. Saving names the error.
    const timer = setTimeout(() => void load().catch(() => undefined), RESTS_MS);
    return () => {
      clearTimeout(timer);
      request.abort();
    };
  }, [page]);
  // The frame has the console's policy, which allows no style element.
  const paint = (): void => {
    const root = frame.current?.contentDocument?.documentElement;
    if (!root) return;
    root.style.cssText = STYLE.exec(html)?.[1] ?? "";
    root.onclick = (event) => !(event.target as Element).closest("a");
  };
  useEffect(paint, [html]);
  const shown = html
    .replace(STYLE, "")
    .replace(/<script.*?<\/script>/, "")
    .replace('"status.css"', `"${BASE_PATH}/status/status.css"`);
  // Without scripts, so its origin gives it nothing but the style.
  return (
    <iframe
      ref={frame}
      class="preview"
      title="Preview"
      sandbox="allow-same-origin"
      srcdoc={shown}
      onLoad={paint}
    />
  );
}
