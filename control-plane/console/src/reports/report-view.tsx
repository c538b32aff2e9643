// A report's preview and download buttons.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { Params } from "../api/load";
import { formatError } from "../errors";
import { Action } from "../parts/form";
import { Card, Nothing } from "../parts/page";
import { save } from "../save";

const CSV_TABLES = ["monitors", "labels", "regions", "objectives", "outages", "corrections"];
const STYLE_ELEMENT_PATTERN = /<style>(.*?)<\/style>/s;
/** Rendering a larger report would freeze the console for several seconds. */
const MAX_PREVIEW_HTML_CHARS = 3_000_000;

type ReportQuery = NonNullable<Params<"/reports">["query"]>;

const fetchReport = (query: ReportQuery): Promise<Blob> =>
  answer(api.GET("/reports", { params: { query }, parseAs: "blob" }));

export interface ReportPreview {
  query: ReportQuery;
  html: string;
  /** A warning that a customer report contains placeholder names, such as "Service 1". */
  warning: string | null;
}

export async function fetchPreview(query: ReportQuery): Promise<ReportPreview> {
  const { data = "", response } = await api.GET("/reports", {
    params: { query: { ...query, format: "html" } },
    parseAs: "text",
  });
  return { query, html: data, warning: response.headers.get("hyperverge-warning") };
}

function ReportFrame({ html }: { html: string }): JSX.Element {
  const frame = useRef<HTMLIFrameElement>(null);

  // The iframe inherits the console's Content Security Policy, which blocks `<style>` elements.
  // Copy the report's CSS into an adopted style sheet instead.
  const applyStyles = (): void => {
    const frameWindow = frame.current?.contentDocument?.defaultView;
    if (!frameWindow) return;
    const sheet = new frameWindow.CSSStyleSheet();
    sheet.replaceSync(STYLE_ELEMENT_PATTERN.exec(html)?.[1] ?? "");
    frameWindow.document.adoptedStyleSheets = [sheet];
  };

  return (
    <iframe
      ref={frame}
      class="report"
      title="Report"
      sandbox="allow-same-origin"
      srcdoc={html.replace(STYLE_ELEMENT_PATTERN, "")}
      onLoad={applyStyles}
    />
  );
}

export function ReportView({ query, html, warning }: ReportPreview): JSX.Element {
  const [table, setTable] = useState("monitors");
  const fileStem = `report-${query.month ?? query.from}`;
  const downloadButtons = (
    <span class="inline">
      <Action act={async () => save(`${fileStem}.html`, html)}>HTML</Action>
      <Action act={async () => save(`${fileStem}.json`, await fetchReport(query))}>JSON</Action>
      <Action
        act={async () =>
          save(`${fileStem}-${table}.csv`, await fetchReport({ ...query, format: "csv", table }))
        }
      >
        CSV
      </Action>
      <select
        aria-label="Table to export as CSV"
        value={table}
        onChange={(event) => setTable(event.currentTarget.value)}
      >
        {CSV_TABLES.map((name) => (
          <option key={name} value={name}>
            Table: {name === "objectives" ? "SLOs" : name}
          </option>
        ))}
      </select>
    </span>
  );

  return (
    <Card title={query.public ? "Customer report" : "Internal report"} aside={downloadButtons}>
      {warning && (
        <p class="hint caution report-warning" role="alert">
          {formatError(warning)}
        </p>
      )}
      {html.length > MAX_PREVIEW_HTML_CHARS ? (
        <Nothing loaded>
          This report is too large to preview. Download it, or choose fewer monitors.
        </Nothing>
      ) : (
        <ReportFrame html={html} />
      )}
    </Card>
  );
}
