// Forms for configuring and testing the SMTP server that sends the organisation's email.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { useLoad } from "../api/load";
import { hasRole, me } from "../api/me";
import {
  type ChannelTestResult,
  type SmtpSecurity,
  type SmtpSettings,
  type SmtpSettingsChange,
  smtpSecurityValues,
} from "../api/types";
import { ChannelTestResults } from "../notifications/channel-test";
import { Action, Field, Form } from "../parts/form";
import { SelectField, TextField } from "../parts/inputs";
import { Card, Nothing } from "../parts/page";
import { did } from "../parts/undo";

const SECURITY_MODE_LABELS: Record<SmtpSecurity, string> = {
  starttls: "STARTTLS",
  tls: "TLS (SSL)",
  none: "None",
};

const DEFAULT_PORTS: Record<SmtpSecurity, number> = { starttls: 587, tls: 465, none: 25 };

export function SmtpPanel(): JSX.Element {
  const { data, error, reload } = useLoad("/organisation/smtp");
  if (!data) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }
  if (data.source !== "config" && hasRole("owner")) {
    return <SmtpForm key={data.source} saved={data} reload={reload} />;
  }

  return (
    <>
      <Card title="SMTP server">
        {data.source === "config" ? (
          <p>
            The control plane's configuration sets the SMTP server. To manage it here instead,
            remove <code>[mail] smtp_url</code> from the configuration.
          </p>
        ) : (
          <p>
            {data.host
              ? `Email is sent from ${data.from} through ${data.host}:${data.port}.`
              : "No SMTP server is set up."}{" "}
            Only an owner can change this.
          </p>
        )}
      </Card>
      {hasRole("owner") && <TestEmailForm />}
    </>
  );
}

function SmtpForm({ saved, reload }: { saved: SmtpSettings; reload: () => void }): JSX.Element {
  const [host, setHost] = useState(saved.host ?? "");
  const [security, setSecurity] = useState(saved.security ?? "starttls");
  const [port, setPort] = useState(
    saved.port === DEFAULT_PORTS[security] ? "" : String(saved.port ?? ""),
  );
  const [username, setUsername] = useState(saved.username ?? "");
  const [password, setPassword] = useState("");
  const [from, setFrom] = useState(saved.from ?? "");

  const settings: SmtpSettingsChange = {
    host,
    port: port ? Number(port) : DEFAULT_PORTS[security],
    security,
    username,
    password,
    from,
  };

  const keepsSavedPassword =
    host === saved.host && settings.port === saved.port && username === saved.username;

  const save = async (): Promise<void> => {
    await api.PUT("/organisation/smtp", { body: settings });
    reload();
    did("SMTP settings saved.");
  };

  const remove = async (): Promise<void> => {
    await api.DELETE("/organisation/smtp");
    reload();
    did("SMTP settings removed.");
  };

  const removeButton = (
    <Action
      class="button small"
      act={remove}
      sure="Remove the SMTP settings? Alerts and other email will no longer be sent through this server."
    >
      Remove
    </Action>
  );

  return (
    <div class="two">
      <Card
        class="spaced"
        title="SMTP server"
        aside={saved.source === "organisation" && removeButton}
      >
        <p>
          This server sends your organisation's alerts, reports, status page updates, invitations
          and password resets.
        </p>
        <Form send={save} submit="Save" shown={Object.keys(settings)}>
          {(problems) => (
            <>
              <TextField
                label="Host"
                name="host"
                problems={problems}
                example="smtp.example.com"
                value={host}
                change={setHost}
              />
              <SelectField
                label="Security"
                name="security"
                problems={problems}
                options={smtpSecurityValues}
                optionLabels={SECURITY_MODE_LABELS}
                value={security}
                change={setSecurity}
              />
              <Field label="Port" name="port" problems={problems}>
                <input
                  type="number"
                  placeholder={String(DEFAULT_PORTS[security])}
                  value={port}
                  onInput={(event) => setPort(event.currentTarget.value)}
                />
              </Field>
              <TextField
                label="Username"
                name="username"
                problems={problems}
                placeholder="No login"
                value={username}
                change={setUsername}
              />
              <Field
                label="Password"
                name="password"
                problems={problems}
                hint="Stored encrypted. Gmail and some other providers require an app password."
              >
                <input
                  type="password"
                  autocomplete="new-password"
                  placeholder={keepsSavedPassword ? "Unchanged" : ""}
                  value={password}
                  onInput={(event) => setPassword(event.currentTarget.value)}
                />
              </Field>
              <TextField
                label="From address"
                name="from"
                problems={problems}
                example="Alerts <alerts@example.com>"
                value={from}
                change={setFrom}
              />
            </>
          )}
        </Form>
      </Card>
      <TestEmailForm settings={settings} />
    </div>
  );
}

/**
 * Sends a test email using `settings`, without saving them. If `settings` is omitted, the saved
 * settings are used.
 */
function TestEmailForm({ settings }: { settings?: SmtpSettingsChange }): JSX.Element {
  const [to, setTo] = useState(me.value?.email ?? "");
  const [lastTest, setLastTest] = useState<{ request: string; result: ChannelTestResult }>();

  const body = { to, settings };
  const request = JSON.stringify(body);

  const handleSubmit = async (): Promise<void> => {
    setLastTest(undefined);
    setLastTest({ request, result: await answer(api.POST("/organisation/smtp/test", { body })) });
  };

  return (
    <Card class="spaced" title="Send a test email">
      {settings && <p>The test uses the settings in the form, but doesn't save them.</p>}
      <Form isQuery send={handleSubmit} submit="Send test" shown={["to"]}>
        {(problems) => (
          <TextField label="Recipient" name="to" problems={problems} value={to} change={setTo} />
        )}
      </Form>
      {lastTest?.request === request && (
        <ChannelTestResults
          name={to}
          test={{ accepted: lastTest.result.accepted, results: [lastTest.result] }}
        />
      )}
    </Card>
  );
}
