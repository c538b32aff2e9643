// The setup guide: install an agent, add a monitor and send a test notification.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { live } from "../api/board";
import { useLoad } from "../api/load";
import { hasRole } from "../api/me";
import type { ChannelTest } from "../api/types";
import { Page } from "../parts/page";
import { href } from "../routes";
import { AgentStep } from "../onboarding/agent-step";
import { isOnboarding } from "../onboarding/continue-setup";
import { ChannelStep } from "../onboarding/channel-step";
import { MonitorStep } from "../onboarding/monitor-step";
import "../onboarding/onboarding.css";

const REFRESH_SECONDS = 2;

export function OnboardingPage(): JSX.Element {
  const agents = useLoad("/agents", { query: { limit: 200, state: "enrolled" } }, REFRESH_SECONDS);
  const onlineAgents = agents.data?.items.filter(
    (agent) => agent.last_heartbeat_at && !agent.lost_at,
  );

  /** Remember the new monitor's ID, because the dashboard data takes a moment to include it. */
  const [createdId, setCreatedId] = useState<string>();
  const monitor = live.value?.items.get(createdId ?? "") ?? live.value?.items.values().next().value;
  const [testResult, setTestResult] = useState<ChannelTest | null>(null);
  const hasFirstResult = monitor?.enabled === true && monitor.verdict !== "unknown";
  const isReady = Boolean(onlineAgents?.length) && hasFirstResult && testResult?.accepted === true;

  useEffect(() => {
    isOnboarding.value = !isReady;
  }, [isReady]);

  return (
    <Page title="Welcome">
      <div class="start">
        <p class="lead">Set up your first monitor and alert in three steps.</p>
        <ol class="card">
          <AgentStep onlineAgents={onlineAgents} error={agents.error} />
          <MonitorStep
            id={monitor?.id ?? createdId}
            isDone={hasFirstResult}
            onCreated={setCreatedId}
          />
          <ChannelStep testResult={testResult} setTestResult={setTestResult} />
        </ol>
        <div role="status">
          {isReady && (
            <div class="card ready">
              <h2>Setup complete</h2>
              <p>
                HyperVerge is now monitoring <b>{monitor.title ?? monitor.name}</b>. By default,
                alerts go to the channel you just tested.
              </p>
              <div class="inline">
                <a class="button main" href={href("/")}>
                  View monitors
                </a>
                <a class="button" href={href("/regions?view=agents")}>
                  Add a region
                </a>
                {hasRole("admin") && (
                  <a class="button" href={href("/settings?part=readiness")}>
                    Prepare for production
                  </a>
                )}
              </div>
            </div>
          )}
        </div>
      </div>
    </Page>
  );
}
