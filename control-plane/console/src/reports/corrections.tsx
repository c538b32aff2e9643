// Lists uptime corrections. A correction manually excludes a period from uptime or adds an outage.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useLoad } from "../api/load";
import { mayCreate, mayEdit } from "../api/me";
import type { CorrectedSpan } from "../api/types";
import type { Team } from "../auth/teams";
import { Action } from "../parts/form";
import { Badge } from "../parts/glyph";
import { lazy } from "../parts/lazy";
import { describeSelection } from "../parts/monitor-selection";
import { Card, Nothing } from "../parts/page";
import { Pager } from "../parts/pager";
import { fullWithSeconds, plural, span } from "../time";

const CorrectionForm = lazy(async () => (await import("./correction-form")).CorrectionForm);

const REFRESH_SECONDS = 15;
/** On a monitor's page, the list starts collapsed if it has more corrections than this. */
const MAX_CORRECTIONS_BEFORE_COLLAPSING = 3;

interface CorrectionRowProps {
  correction: CorrectedSpan;
  team?: Team;
  reload: () => void;
  children?: ComponentChildren;
}

function CorrectionRow({ correction, team, reload, children }: CorrectionRowProps): JSX.Element {
  const { id, kind, starts_at, ends_at, reason } = correction;
  return (
    <li class="channel">
      {kind === "outage" ? (
        <Badge state="down">Added outage</Badge>
      ) : (
        <Badge state="paused">Excluded</Badge>
      )}
      <span class="grow">
        <b>{reason}</b> {children}
      </span>
      <span>
        {fullWithSeconds(starts_at)} to {fullWithSeconds(ends_at)}{" "}
        <small>{span(Date.parse(ends_at) - Date.parse(starts_at))}</small>
      </span>
      <Action
        needs="editor"
        team={team}
        class="button small"
        sure={`Delete the correction "${reason}" for all of its monitors? Uptime for this period will revert to the measured value.`}
        act={() => api.DELETE("/corrections/{id}", byId(id)).then(reload)}
      >
        Delete
      </Action>
    </li>
  );
}

export function CorrectionList(): JSX.Element {
  const [cursor, setCursor] = useState<string>();
  const { data, error, reload } = useLoad("/corrections", { query: { cursor } }, REFRESH_SECONDS);
  const [isAdding, setAdding] = useState(false);

  return (
    <Card
      title="Corrections"
      aside={
        mayCreate() &&
        !isAdding && (
          <button type="button" class="button" onClick={() => setAdding(true)}>
            Add a correction
          </button>
        )
      }
    >
      {isAdding && (
        <CorrectionForm
          monitors={[]}
          close={() => {
            setAdding(false);
            setCursor(undefined);
            reload();
          }}
        />
      )}
      {(error || !data?.items.length) && (
        <Nothing error={error} loaded={data !== undefined}>
          No {cursor && "older "}uptime corrections.
        </Nothing>
      )}
      <ul class="lines">
        {data?.items.map((correction) => (
          <CorrectionRow
            key={correction.id}
            correction={correction}
            team={correction.labels.team}
            reload={reload}
          >
            <small class="message">
              {plural(correction.monitor_count, "monitor")}: {describeSelection(correction)}
            </small>
          </CorrectionRow>
        ))}
      </ul>
      <Pager cursor={cursor} next={data?.next_cursor} setCursor={setCursor} />
    </Card>
  );
}

interface MonitorCorrectionsProps {
  name: string;
  team: Team;
  corrections: CorrectedSpan[];
  reload: () => void;
}

export function MonitorCorrections({
  name,
  team,
  corrections,
  reload,
}: MonitorCorrectionsProps): JSX.Element {
  const [isAdding, setAdding] = useState(false);
  return (
    <div class="corrections">
      {corrections.length > 0 && (
        <details open={corrections.length <= MAX_CORRECTIONS_BEFORE_COLLAPSING}>
          <summary>{plural(corrections.length, "correction")}</summary>
          <ul class="lines">
            {corrections.map((correction) => (
              <CorrectionRow key={correction.id} correction={correction} reload={reload} />
            ))}
          </ul>
        </details>
      )}
      {isAdding ? (
        <CorrectionForm
          monitors={[name]}
          team={team}
          close={() => {
            setAdding(false);
            reload();
          }}
        />
      ) : (
        mayEdit(team) && (
          <button type="button" class="button small" onClick={() => setAdding(true)}>
            Add a correction
          </button>
        )
      )}
    </div>
  );
}
