// The own account, people and their programs, who changed what, and the installation's disk.
import type { JSX } from "preact";
import { isAdmin } from "../auth/permissions";
import { signOut } from "../api/client";
import { useLoad } from "../api/load";
import { reloadMe, me as signedInPerson } from "../api/me";
import { colourScheme } from "../settings/colour-scheme";
import { letters } from "../keys";
import { Account } from "../parts/account";
import { AuditLog } from "../parts/audit-log";
import { Action, Tabs } from "../parts/form";
import { OrganisationForm, TwoFactorPolicy } from "../settings/organisation";
import { Card, Page } from "../parts/page";
import { People } from "../parts/people";
import { ReadinessChecklist } from "../settings/readiness";
import { SmtpPanel } from "../settings/smtp";
import { SourceList } from "../settings/sources";
import { ApiTokens } from "../parts/tokens";
import { narrow, query } from "../routes";
import { bytes, showUtc, utc } from "../time";

const COLOURS = [["", "System theme"], ["light", "Light"], ["dark", "Dark"]] as const;

const PARTS = [["", "Account"], ["organisation", "Organisation"], ["people", "Users"], ["tokens", "API tokens"], ["email", "Email"], ["readiness", "Readiness"], ["audit", "Audit log"], ["disk", "Database"]] as const;
type Part = (typeof PARTS)[number][0];

export function Settings(): JSX.Element {
  const me = signedInPerson.value;
  const part = (isAdmin(me) ? (query.value.get("part") ?? "") : "") as Part;
  return (
    <Page title="Settings" actions={<Action act={signOut}>Sign out</Action>}>
      {isAdmin(me) && <div class="filter"><Tabs label="Section" value={part} options={PARTS} choose={(word) => narrow({ part: word })} /></div>}
      {part === "" && me && <><Account me={me} reload={reloadMe} /><Display /></>}
      {part === "organisation" && me && <><OrganisationForm name={me.organisation.name} /><TwoFactorPolicy isRequired={me.organisation.require_second_factor === true} /><SourceList /></>}
      {part === "people" && me && <People me={me} />}
      {part === "tokens" && <ApiTokens />}
      {part === "email" && <SmtpPanel />}
      {part === "readiness" && <ReadinessChecklist />}
      {part === "audit" && <AuditLog />}
      {part === "disk" && <Disk />}
    </Page>
  );
}

const Display = (): JSX.Element => (
  <Card id="display" title="Display">
    <div class="inline">
      <Tabs label="Theme" value={colourScheme.value} options={COLOURS} choose={(word) => { colourScheme.value = word; }} />
      <Tabs label="Time zone" value={utc.value ? "utc" : "local"} options={[["local", "Local time"], ["utc", "UTC"]]} choose={(word) => showUtc(word === "utc")} />
      <label><input type="checkbox" checked={letters.value} onChange={() => { letters.value = !letters.value; }} /> Single-key shortcuts</label>
    </div>
  </Card>
);

function Disk(): JSX.Element | null {
  const { data } = useLoad("/capacity");
  if (!data) return null;
  const { retention } = data;
  const full = retention.days_until_full;
  return (
    <Card title="Database">
      <dl class="numbers">
        <div><dt>Size</dt><dd>{bytes(data.database_bytes)}</dd></div>
        <div><dt>Growth</dt><dd>{data.bytes_a_day ? `${bytes(data.bytes_a_day)} per day` : "not enough data"}</dd></div>
        <div><dt>Free space</dt><dd>{data.free_bytes === null || data.free_bytes === undefined ? "unknown" : bytes(data.free_bytes)}</dd></div>
        <div><dt>Disk full</dt><dd>{full === null || full === undefined ? "never" : `in ${full} days`}</dd></div>
      </dl>
      <p class="hint">Check results are kept for {retention.results_days} days, and uptime history for {retention.uptime_days} days.</p>
    </Card>
  );
}
