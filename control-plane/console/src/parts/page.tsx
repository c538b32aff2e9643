// The frame of a page: its head, its cards, and what it shows while there is nothing.
import { CircleHelp } from "lucide-preact";
import type { ComponentChildren, JSX } from "preact";
import { useEffect } from "preact/hooks";
import { formatError } from "../errors";
import { helpPath } from "../manual/help";
import { href, path, query } from "../routes";
import "./page.css";

interface PageProps {
  title: string;
  /** The list that this page belongs to. */
  under?: readonly [string, string];
  badge?: ComponentChildren;
  actions?: ComponentChildren;
  children: ComponentChildren;
}

/** Opens in another tab, so that a form keeps what was typed. */
function Help(): JSX.Element | null {
  const address = helpPath(path.value, query.value);
  return address ? <a class="help" href={href(address)} target="_blank" rel="noreferrer"><CircleHelp aria-hidden="true" /> Help</a> : null;
}

export function Page({ title, under, badge, actions, children }: PageProps): JSX.Element {
  useEffect(() => {
    document.title = `${title} · HyperVerge`;
  }, [title]);
  return (
    <>
      <header class="head">
        <h1>
          {under && (
            <>
              <a href={href(under[1])}>{under[0]}</a> <span aria-hidden="true">/</span>{" "}
            </>
          )}
          {title}
        </h1>
        {badge}
        <div class="actions">{actions}<Help /></div>
      </header>
      {children}
    </>
  );
}

interface CardProps {
  id?: string;
  title?: string;
  aside?: ComponentChildren;
  children: ComponentChildren;
  class?: string;
}

export const Card = ({ id, title, aside, children, class: more }: CardProps): JSX.Element => (
  <section id={id} class={`card ${more ?? ""}`}>
    {title && (
      <header>
        <h2>{title}</h2>
        {aside}
      </header>
    )}
    {children}
  </section>
);

/** Scrolls a wide table sideways, also with the keyboard. */
export const Scrolls = ({ label, children }: { label: string; children: ComponentChildren }): JSX.Element => (
  <div class="scrolls" tabIndex={0} role="region" aria-label={label}>{children}</div>
);

/** Why a part of a page has nothing to show: not yet, not at all, or not now. */
export const Nothing = ({ error, loaded, children }: { error?: string; loaded: boolean; children: ComponentChildren }): JSX.Element => (
  <p class={error ? "nothing refused" : loaded ? "nothing" : "nothing waits"} role={error ? "alert" : undefined}>
    {error ? `Could not load data. ${formatError(error)}` : loaded ? children : " "}
  </p>
);
