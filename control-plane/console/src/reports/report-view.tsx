// A report as its recipients see it, and its files.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { Params } from "../api/load";
import { sentence } from "../errors";
import { Action } from "../parts/form";
import { Card, Nothing } from "../parts/page";
import { save } from "../save";

const TABLES = ["monitors", "labels", "regions", "objectives", "outages", "corrections"];
const STYLE = /<style>(.*?)<\/style>/s;
/** The layout of a longer page would block the console for seconds. */
const MAX_SHOWN_CHARS = 3_000_000;

type ReportQuery = NonNullable<Params<"/reports">["query"]>;

const fetchReport = (query: ReportQuery): Promise<Blob> =>
  answer(api.GET("/reports", { params: { query }, parseAs: "blob" }));

export interface ReportPreview {
  asked: ReportQuery;
  page: string;
  /** Set if a customer report has placeholder names such as "Service 1". */
  warning: string | null;
}

export async function fetchPreview(asked: ReportQuery): Promise<ReportPreview> {
  const { data = "", response } = await api.GET("/reports", {
    params: { query: { ...asked, format: "html" } },
    parseAs: "text",
  });
  return { asked, page: data, warning: response.headers.get("hyperverge-warning") };
}

function ReportFrame({ page }: { page: string }): JSX.Element {
  const frame = useRef<HTMLIFrameElement>(null);
  // The frame has the console's policy, which allows a constructed style sheet but no style element.
  const paint = (): void => {
    const view = frame.current?.contentDocument?.defaultView;
    if (!view) return;
    const sheet = new view.CSSStyleSheet();
    sheet.replaceSync(STYLE.exec(page)?.[1] ?? "");
    view.document.adoptedStyleSheets = [sheet];
  };
  return (
    <iframe
      ref={frame}
      class="report"
      title="Report"
      sandbox="allow-same-origin"
      srcdoc={page.replace(STYLE, "")}
      onLoad={paint}
    />
  );
}

export function ReportView({ asked, page, warning }: ReportPreview): JSX.Element {
  const [table, setTable] = useState("monitors");
  const stem = `report-${asked.month ?? asked.from}`;
  const files = (
    <span class="inline">
      <Action act={async () => save(`${stem}.html`, page)}>HTML</Action>
      <Action act={async () => save(`${stem}.json`, await fetchReport(asked))}>JSON</Action>
      <Action
        act={async () =>
          save(`${stem}-${table}.csv`, await fetchReport({ ...asked, format: "csv", table }))
        }
      >
        CSV
      </Action>
      <select
        aria-label="Table to export as CSV"
        value={table}
        onChange={(event) => setTable(event.currentTarget.value)}
      >
        {TABLES.map((name) => (
          <option key={name} value={name}>
            Table: {name === "objectives" ? "SLOs" : name}
          </option>
        ))}
      </select>
    </span>
  );
  return (
    <Card title={asked.public ? "Customer report" : "Internal report"} aside={files}>
      {warning && (
        <p class="hint caution report-warning" role="alert">
          {sentence(warning)}
        </p>
      )}
      {page.length > MAX_SHOWN_CHARS ? (
        <Nothing loaded>
          This report is too large to preview. Download it, or choose fewer monitors.
        </Nothing>
      ) : (
        <ReportFrame page={page} />
      )}
    </Card>
  );
}
