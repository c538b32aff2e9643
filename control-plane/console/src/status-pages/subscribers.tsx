// Lists the subscribers of the status pages that the user may edit, with any delivery errors.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useLoad } from "../api/load";
import { hasRole } from "../api/me";
import type { StatusPage } from "../api/types";
import { Action } from "../parts/form";
import { Card, Nothing } from "../parts/page";
import { Pager } from "../parts/pager";

const PAGE_SIZE = 200;
const REFRESH_SECONDS = 10;

export function Subscribers({ pages }: { pages: StatusPage[] }): JSX.Element {
  const [cursor, setCursor] = useState<string>();
  const { data, error, reload } = useLoad(
    "/status-subscribers",
    { query: { limit: PAGE_SIZE, cursor } },
    REFRESH_SECONDS,
  );
  const hasSubscribers = pages.some((page) => page.subscribers);

  // The API omits other teams' subscribers, so a page of results can be empty without being the last.
  const skipTo = hasSubscribers && data?.items.length === 0 ? data.next_cursor : undefined;
  useEffect(() => {
    if (skipTo) setCursor(skipTo);
  }, [skipTo]);

  return (
    <Card id="subscribers" title={hasRole("editor") ? "Subscribers" : "Your teams' subscribers"}>
      {(error || !data?.items.length) && (
        <Nothing error={error} loaded={data !== undefined && !skipTo}>
          {cursor
            ? "No more subscribers."
            : `Nobody has subscribed to ${pages.map((page) => page.title).join(" or ")} yet. Visitors can subscribe from the status page.`}
        </Nothing>
      )}
      <ul class="lines">
        {data?.items.map(({ id, address, page, last_error }) => (
          <li class="channel" key={id}>
            <span class="grow">
              {address} <small>{page}</small>
              {last_error && <span class="rule">Latest update not delivered: {last_error}</span>}
            </span>
            <Action
              class="button small"
              sure={`Unsubscribe ${address}?`}
              act={() => api.DELETE("/status-subscribers/{id}", byId(id)).then(reload)}
            >
              Remove
            </Action>
          </li>
        ))}
      </ul>
      <Pager
        isRanked
        cursor={cursor}
        next={hasSubscribers ? data?.next_cursor : undefined}
        setCursor={setCursor}
      />
    </Card>
  );
}
