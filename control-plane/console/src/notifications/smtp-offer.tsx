// Offers to set up an SMTP server when a user adds an email channel without one.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import { hasRole } from "../api/me";
import { href } from "../routes";

const REFRESH_SECONDS = 3;

export function SmtpOffer(): JSX.Element | null {
  // Only admins may read the SMTP settings.
  const { data } = useLoad("/organisation/smtp", hasRole("admin") ? {} : null, REFRESH_SECONDS);
  if (data?.source !== "default") return null;

  return (
    <div class="allow" role="status">
      <p>
        <b>No SMTP server is set up.</b> Email is only delivered if the control plane's host runs
        its own mail server.
      </p>
      <p>
        {hasRole("owner") ? (
          // A new tab keeps what the user has entered in the channel form.
          <a class="button" href={href("/settings?part=email")} target="_blank" rel="noreferrer">
            Set up email
          </a>
        ) : (
          "Ask an owner to set one up under Settings > Email."
        )}
      </p>
    </div>
  );
}
