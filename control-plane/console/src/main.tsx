import "@fontsource-variable/inter/wght.css";
import "./styles/tokens.css";
import "./styles/base.css";
import "./styles/navigation.css";
import "./styles/parts.css";
import "./styles/pages.css";
import "./styles/status-pages.css";
import "./styles/controls.css";
import "./styles/regions.css";
import "./styles/reports.css";
import "./settings/colour-scheme";
import "./keys";
import "./auth/sso-return";
import "./onboarding/single-host";
import { type JSX, render } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { behindSeconds, isEmpty, silentSince } from "./api/board";
import { expired, resume, signedIn } from "./api/client";
import { OpenIncidentsContext, useOpenIncidents } from "./api/incidents";
import { me } from "./api/me";
import { warnings } from "./api/warnings";
import { Monitors } from "./pages/monitors";
import { Find } from "./parts/find";
import { DemoDataNotice } from "./dashboard/demo-notice";
import { BackupNotices } from "./settings/backup-notices";
import { KeysHelp } from "./parts/keys-help";
import { lazy } from "./parts/lazy";
import { Navigation } from "./parts/navigation";
import { Page } from "./parts/page";
import { Undo } from "./parts/undo";
import { go, href, path, readdress } from "./routes";
import { isTeamEditor } from "./auth/teams";
import { clock, span } from "./time";

const Choose = lazy(async () => (await import("./pages/sign-in")).Choose);
const EditPage = lazy(async () => (await import("./pages/edit")).EditPage);
const ImportPage = lazy(async () => (await import("./pages/import")).ImportPage);
const IncidentPage = lazy(async () => (await import("./pages/incident")).IncidentPage);
const Incidents = lazy(async () => (await import("./pages/incidents")).Incidents);
const Maintenance = lazy(async () => (await import("./pages/maintenance")).Maintenance);
const Manual = lazy(async () => (await import("./pages/manual")).ManualViewer);
const MomentPage = lazy(async () => (await import("./pages/moment")).MomentPage);
const MonitorPage = lazy(async () => (await import("./pages/monitor")).MonitorPage);
const Notifications = lazy(async () => (await import("./pages/notifications")).Notifications);
const Objectives = lazy(async () => (await import("./pages/objectives")).ObjectivesPage);
const RegionPage = lazy(async () => (await import("./pages/region")).RegionPage);
const Regions = lazy(async () => (await import("./pages/regions")).Regions);
const Reports = lazy(async () => (await import("./pages/reports")).ReportsPage);
const Secrets = lazy(async () => (await import("./pages/secrets")).SecretsPage);
const Settings = lazy(async () => (await import("./pages/settings")).Settings);
const SignIn = lazy(async () => (await import("./pages/sign-in")).SignIn);
const SignInAgain = lazy(async () => (await import("./pages/sign-in")).SignInAgain);
const Start = lazy(async () => (await import("./pages/start")).OnboardingPage);
const StatusPages = lazy(async () => (await import("./pages/status-pages")).StatusPages);
const TwoFactorSetup = lazy(async () => (await import("./pages/two-factor-setup")).TwoFactorSetup);
const WarningList = lazy(async () => (await import("./parts/warning-list")).WarningList);
const WhatIf = lazy(async () => (await import("./pages/what-if")).WhatIf);

/** An old address. Its query stays. */
function Moved({ to }: { to: string }): null {
  useEffect(() => readdress(href(to) + location.search), [to]);
  return null;
}

function Content(): JSX.Element {
  const [, place = "", id, act, time = ""] = path.value.split("/");
  // One element for both addresses, so that the guided start keeps its state when it creates the first monitor.
  if (place === "start" || (isEmpty.value && !isTeamEditor(me.value) && ["", "monitors"].includes(place) && id === undefined)) return <Start />;
  switch (place) {
    case "": return <Monitors />;
    case "monitors":
      if (id === undefined) return <Monitors />;
      if (id === "new") return <EditPage id={null} />;
      if (act === "edit") return <EditPage key={id} id={id} />;
      if (act === "what-if") return <WhatIf key={id} id={id} />;
      if (act === "at") return <MomentPage key={time} id={id} time={time} />;
      return <MonitorPage key={id} id={id} />;
    case "import": return <ImportPage />;
    case "incidents": return id ? <IncidentPage key={id} id={id} /> : <Incidents />;
    case "compare": return <Moved to="/regions" />;
    case "objectives": return <Objectives />;
    case "reports": return <Reports />;
    case "regions": return id ? <RegionPage key={id} name={id} /> : <Regions />;
    case "notifications": return <Notifications />;
    case "maintenance": return <Maintenance />;
    case "status-pages": return <StatusPages />;
    case "secrets": return <Secrets />;
    case "settings": return <Settings />;
    case "manual": return <Manual />;
    default: return <Page title="Not found"><p class="nothing">This page does not exist. <a href={href("/")}>Go to the dashboard</a></p></Page>;
  }
}

/** Our own silence must not look like quiet. */
function Silence(): JSX.Element | null {
  const since = silentSince.value;
  useEffect(() => {
    document.body.classList.toggle("silent", since !== null);
  }, [since]);
  if (since !== null) return <p class="silence" role="alert">Live updates stopped: {expired.value ? "your session has expired" : "the control plane is unreachable"}. Last updated at {clock(since)}.</p>;
  const behind = behindSeconds.value;
  return behind === null ? null : <p class="silence" role="status">Check results are delayed by up to {span(behind * 1000)}. Monitors without recent results may show as “No data”.</p>;
}

function App(): JSX.Element | null {
  const [error, setError] = useState("");
  useEffect(() => {
    resume().catch((failed: Error) => setError(failed.message));
  }, []);
  if (path.value === "/join" || path.value === "/reset") return <Choose isNew={path.value === "/join"} />;
  if (signedIn.value === null) return error ? <p class="nothing refused" role="alert">Could not reach the control plane: {error}. <button type="button" class="link" onClick={() => location.reload()}>Try again</button></p> : null;
  if (!signedIn.value) return path.value.split("/")[1] === "manual" ? <main id="content" class="alone" tabIndex={-1}><Manual /></main> : <SignIn />;
  return <SignedIn />;
}

function SignedIn(): JSX.Element {
  // Stay on the setup page after 2FA is enabled, so that the user can save their recovery codes.
  const isSettingUp = useRef(false);
  if (me.value?.must_set_up_second_factor) isSettingUp.current = true;
  return (
    <>
      {isSettingUp.current && me.value ? <TwoFactorSetup me={me.value} /> : <Console />}
      {expired.value && <SignInAgain />}
    </>
  );
}

function Console(): JSX.Element {
  return (
    <OpenIncidentsContext.Provider value={useOpenIncidents()}>
      <a class="skip" href="#content">Skip to content</a>
      <Navigation />
      <main id="content" tabIndex={-1}>
        {warnings.value.length > 0 && <WarningList />}
        <Silence />
        <DemoDataNotice />
        <BackupNotices />
        <Content />
      </main>
      <Undo />
      <Find />
      <KeysHelp />
    </OpenIncidentsContext.Provider>
  );
}

// A notification names its incident behind a `#`.
const linked = /^#incident-([0-9a-f-]+)$/.exec(location.hash)?.[1];
if (linked) go(`/incidents/${linked}`);

const root = document.getElementById("app");
if (root) render(<App />, root);
