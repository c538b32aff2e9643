// Icons for notification channels. Brand icons are from Font Awesome Free (CC BY 4.0). A brand icon
// may only be used to represent that brand's service. Services without a freely licensed logo get a
// generic icon.
import {
  type IconDefinition,
  faDiscord,
  faJira,
  faMattermost,
  faSlack,
  faTelegram,
} from "@fortawesome/free-brands-svg-icons";
import {
  Bell,
  BellRing,
  Braces,
  Flame,
  type LucideIcon,
  Mail,
  MessageSquareText,
  Phone,
  Siren,
  Smartphone,
  Users,
  Webhook,
} from "lucide-preact";
import type { JSX } from "preact";
import type { ChannelKind } from "../api/types";
import { KINDS } from "../parts/channel-kinds";
import "./channels.css";

const ICON_BY_CHANNEL_KIND: Record<string, IconDefinition | LucideIcon> = {
  email: Mail,
  slack: faSlack,
  slack_webhook: faSlack,
  teams: Users,
  google_chat: MessageSquareText,
  mattermost: faMattermost,
  discord: faDiscord,
  telegram: faTelegram,
  ntfy: BellRing,
  pushover: Smartphone,
  twilio: Phone,
  pagerduty: Siren,
  opsgenie: faJira,
  alertmanager: Flame,
  webhook: Webhook,
  custom: Braces,
} satisfies Record<ChannelKind, unknown>;

export function ChannelIcon({ kind }: { kind: string }): JSX.Element {
  const Icon = ICON_BY_CHANNEL_KIND[kind] ?? Bell;
  if (!("iconName" in Icon)) {
    return (
      <span class="emblem">
        <Icon aria-hidden="true" />
      </span>
    );
  }

  const [width, height, , , path] = Icon.icon;

  return (
    <span class="emblem">
      <svg viewBox={`0 0 ${width} ${height}`} fill="currentColor" aria-hidden="true">
        <path d={String(path)} />
      </svg>
    </span>
  );
}

interface ChannelKindPickerProps {
  value: ChannelKind;
  onSelect: (kind: ChannelKind) => void;
}

export const ChannelKindPicker = ({ value, onSelect }: ChannelKindPickerProps): JSX.Element => (
  <div>
    <fieldset class="channel-kinds" aria-label="Type">
      {KINDS.map(([kind, name]) => (
        <button
          key={kind}
          type="button"
          aria-pressed={kind === value}
          onClick={() => onSelect(kind)}
        >
          <ChannelIcon kind={kind} />
          {name}
        </button>
      ))}
    </fieldset>
    <p class="hint icon-credit">
      Brand icons:{" "}
      <a href="https://fontawesome.com/license/free" target="_blank" rel="noopener">
        Font Awesome Free
      </a>
      , CC BY 4.0. They are trademarks of their owners.
    </p>
  </div>
);
