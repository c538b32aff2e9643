// A live preview of the status page that is being edited.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { NewStatusPage } from "../api/types";
import { BASE_PATH } from "../base";

const DEBOUNCE_MS = 400;
const UNAVAILABLE_HTML = `<!doctype html><html lang="en"><title>Preview</title>
<link rel="stylesheet" href="status.css"><main><p>No preview, because a field is incomplete or invalid.</p></main>`;
const ROOT_STYLE_PATTERN = /<style>:root\{(.*?)\}<\/style>/;

/** Fills in or omits empty fields, so that an incomplete draft can be previewed. */
const withPlaceholders = (page: NewStatusPage): NewStatusPage => ({
  ...page,
  name: page.name || "preview",
  title: page.title || "Title",
  host: null,
  password: undefined,
  parts: page.parts?.filter((component) => component.name),
  response_times: page.response_times?.filter((chart) => chart.region && chart.label),
  links: page.links?.filter((link) => link.title && link.url),
  groups: page.groups?.map((group) => ({
    name: group.name || "Group",
    parts: group.parts.filter((component) => component.name),
  })),
});

export function StatusPagePreview({ page }: { page: NewStatusPage }): JSX.Element {
  const [html, setHtml] = useState("");
  const frame = useRef<HTMLIFrameElement>(null);

  useEffect(() => {
    const controller = new AbortController();

    const load = async (): Promise<void> => {
      const body = withPlaceholders(page);
      const preview = await answer(
        api.POST("/status-pages/preview", { body, signal: controller.signal }),
      );
      setHtml(preview.html);
    };

    // The last preview would misrepresent an invalid draft. Errors are reported when the user saves.
    const clear = (): void => {
      if (!controller.signal.aborted) setHtml(UNAVAILABLE_HTML);
    };
    const timer = setTimeout(() => void load().catch(clear), DEBOUNCE_MS);

    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [page]);

  // The iframe inherits the console's Content Security Policy, which blocks `<style>` elements.
  // Apply the page's root styles from JavaScript instead.
  const applyStyles = (): void => {
    const root = frame.current?.contentDocument?.documentElement;
    if (!root) return;
    root.style.cssText = ROOT_STYLE_PATTERN.exec(html)?.[1] ?? "";
    root.onclick = (event) => !(event.target as Element).closest("a");
  };

  useEffect(applyStyles, [html]);

  const previewHtml = html
    .replace(ROOT_STYLE_PATTERN, "")
    .replace(/<script.*?<\/script>/, "")
    .replace('"status.css"', `"${BASE_PATH}/status/status.css"`);

  // `allow-same-origin` is needed for styling, and is safe because scripts stay disabled.
  return (
    <iframe
      ref={frame}
      class="preview"
      title="Preview"
      sandbox="allow-same-origin"
      srcdoc={previewHtml}
      onLoad={applyStyles}
    />
  );
}
