// Shows who changed a monitor and what changed, with a link for restoring each earlier revision.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import { mayEdit } from "../api/me";
import type { Monitor } from "../api/types";
import { FieldChanges } from "../parts/field-changes";
import { Card, Nothing } from "../parts/page";
import { Pager } from "../parts/pager";
import { Time } from "../parts/time";
import { href } from "../routes";

const REVISIONS_PER_PAGE = 5;

/** Give this component the monitor's revision as its `key`, so that it reloads after an edit. */
export function ChangesCard({ monitor }: { monitor: Monitor }): JSX.Element {
  const { id } = monitor;
  const [cursor, setCursor] = useState<string>();
  const { data, error } = useLoad("/monitors/{id}/revisions", {
    path: { id },
    query: { limit: REVISIONS_PER_PAGE, cursor },
  });

  return (
    <Card id="changes" title="Changes">
      {data ? (
        <ul class="lines">
          {data.items.map(({ revision, created_at, actor, changes }) => (
            <li key={revision} class="channel">
              <Time at={created_at} now={now()} />
              <div class="grow">
                {revision === 1 ? "Created" : `Revision ${revision}`}
                {actor && (
                  <>
                    {" "}
                    by <b>{actor}</b>
                  </>
                )}
                <FieldChanges changes={changes} />
              </div>
              {revision < monitor.revision && mayEdit(monitor.labels?.team) && (
                <a class="button small" href={href(`/monitors/${id}/edit?revision=${revision}`)}>
                  Restore<span class="unseen"> revision {revision}</span>
                </a>
              )}
            </li>
          ))}
        </ul>
      ) : (
        <Nothing error={error} loaded={false}>
          {" "}
        </Nothing>
      )}
      <Pager cursor={cursor} next={data?.next_cursor} setCursor={setCursor} />
    </Card>
  );
}
