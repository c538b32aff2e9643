// Displays the manual, which is embedded in the binary so that it works without internet access.
import type { JSX } from "preact";
import { signedIn } from "../api/client";
import { BASE_PATH } from "../base";
import "../manual/manual.css";
import { MANUAL_PAGES } from "../manual/pages";
import type { Heading } from "../manual/render";
import { ManualSearchBox, manualQuery } from "../manual/search-box";
import { Page } from "../parts/page";
import { href, path } from "../routes";

const INDEX_PATH = "/manual";

export function ManualViewer(): JSX.Element {
  const pagePath = path.value.replace(/\/$/, "");
  const page = MANUAL_PAGES.get(pagePath);
  const html = page?.html.replaceAll('href="/', `href="${BASE_PATH}/`);
  const breadcrumb = pagePath === INDEX_PATH ? undefined : (["Manual", INDEX_PATH] as const);
  const signInLink = !signedIn.value && (
    <a class="button" href={href("/")}>
      Sign in
    </a>
  );

  return (
    <Page title={page?.title ?? "Not found"} under={breadcrumb} actions={signInLink}>
      <ManualSearchBox />
      {!page && <p class="nothing">This page of the manual does not exist.</p>}
      {page && html && manualQuery().trim() === "" && (
        <div key={pagePath} class="manual">
          <article class="card" dangerouslySetInnerHTML={{ __html: html }} />
          <TableOfContents
            pagePath={pagePath}
            headings={page.headings.filter(({ level }) => level === 2)}
          />
        </div>
      )}
    </Page>
  );
}

interface TableOfContentsProps {
  pagePath: string;
  headings: Heading[];
}

function TableOfContents({ pagePath, headings }: TableOfContentsProps): JSX.Element | null {
  if (headings.length < 2) return null;

  return (
    <aside aria-label="On this page">
      <b>On this page</b>
      {headings.map(({ text, anchor }) => (
        <a key={anchor} href={href(`${pagePath}#${anchor}`)}>
          {text}
        </a>
      ))}
    </aside>
  );
}
