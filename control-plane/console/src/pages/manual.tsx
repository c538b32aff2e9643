// A page of the manual. The program contains them all, so it needs no internet.
import type { JSX } from "preact";
import { signedIn } from "../api/client";
import { useRead } from "../api/load";
import "../manual/manual.css";
import { MANUAL } from "../manual/pages";
import type { Heading } from "../manual/render";
import { NotLoaded } from "../parts/lazy";
import { Page } from "../parts/page";
import { href, path } from "../routes";

const INDEX = "/manual";

export function Manual(): JSX.Element {
  const address = path.value.replace(/\/$/, "");
  const page = MANUAL.get(address);
  const { data, error } = useRead(address, async () => page?.html());
  const under = address === INDEX ? undefined : (["Manual", INDEX] as const);
  const signIn = !signedIn.value && (
    <a class="button" href={href("/")}>
      Sign in
    </a>
  );
  return (
    <Page title={page?.title ?? "Not found"} under={under} actions={signIn}>
      {!page && <p class="nothing">This page of the manual does not exist.</p>}
      {error && <NotLoaded />}
      {page && data !== undefined && (
        <div key={address} class="manual">
          <article class="card" dangerouslySetInnerHTML={{ __html: data }} />
          <Contents address={address} headings={page.headings.filter(({ level }) => level === 2)} />
        </div>
      )}
    </Page>
  );
}

function Contents({
  address,
  headings,
}: {
  address: string;
  headings: Heading[];
}): JSX.Element | null {
  if (headings.length < 2) return null;
  return (
    <aside aria-label="On this page">
      <b>On this page</b>
      {headings.map(({ text, anchor }) => (
        <a key={anchor} href={href(`${address}#${anchor}`)}>
          {text}
        </a>
      ))}
    </aside>
  );
}
