// A report as its recipients see it, and its files.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { Params } from "../api/load";
import { Action } from "../parts/form";
import { Card, Nothing } from "../parts/page";
import { save } from "../save";

const TABLES = ["monitors", "labels", "regions", "objectives", "outages", "corrections"];
const STYLE = /<style>(.*?)<\/style>/s;
/** The layout of a longer page would block the console for seconds. */
const MAX_SHOWN_CHARS = 3_000_000;

export type ReportQuery = NonNullable<Params<"/reports">["query"]>;

export const fetchReport = (query: ReportQuery): Promise<Blob> => answer(api.GET("/reports", { params: { query }, parseAs: "blob" }));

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
  return <iframe ref={frame} class="report" title="Report" sandbox="allow-same-origin" srcdoc={page.replace(STYLE, "")} onLoad={paint} />;
}

export function ReportView({ asked, page }: { asked: ReportQuery; page: string }): JSX.Element {
  const [table, setTable] = useState("monitors");
  const stem = `report-${asked.month ?? asked.from}`;
  const files = (
    <span class="inline">
      <Action act={async () => save(`${stem}.html`, page)}>HTML</Action>
      <Action act={async () => save(`${stem}.json`, await fetchReport(asked))}>JSON</Action>
      <Action act={async () => save(`${stem}-${table}.csv`, await fetchReport({ ...asked, format: "csv", table }))}>CSV</Action>
      <select aria-label="Table of the CSV file" value={table} onChange={(event) => setTable(event.currentTarget.value)}>
        {TABLES.map((name) => <option key={name} value={name}>of {name === "objectives" ? "SLOs" : name}</option>)}
      </select>
    </span>
  );
  return (
    <Card title={asked.public ? "Report for a customer" : "Internal report"} aside={files}>
      {page.length > MAX_SHOWN_CHARS ? <Nothing loaded>It is too long to show here. Download it, or choose fewer monitors.</Nothing> : <ReportFrame page={page} />}
    </Card>
  );
}
