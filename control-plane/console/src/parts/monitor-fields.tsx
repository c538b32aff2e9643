// The fields of a monitor that most people need. The JSON view has all.
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { useLoad } from "../api/load";
import { KIND } from "../words";
import { Field, type Problems } from "./form";
import { SECTIONS, type Section, isOf, valueAt, withValue } from "./options";
import { Policy } from "./policy";
import { SecretHint } from "./secret-hint";
import { Typed } from "./typed";

/** A monitor as it is sent. Fields that the form does not know stay as they are. */
export type Spec = Record<string, unknown> & {
  name?: string;
  kind?: string;
  target?: string;
  interval?: string;
  timeout?: string | null;
  regions?: string[];
  notify?: string[];
  labels?: Record<string, string>;
  expect?: Record<string, unknown>;
  policy?: Record<string, unknown>;
};

/** What a field shows of a value. */
export const text = (value: unknown): string => (Array.isArray(value) ? value.join(", ") : String(value ?? ""));

export const SHOWN = [
  "name", "target", "interval", "timeout", "regions", "notify", "labels", "policy.fail_after", "policy.quorum",
  ...SECTIONS.flatMap((section) => section.options.map((option) => option.at)),
];
const PLACEHOLDER: Record<string, string> = {
  http: "https://example.com/health", tcp: "db.example.com:5432", icmp: "example.com", dns: "example.com", tls: "example.com:443", ntp: "time.example.com",
  smtp: "mail.example.com", imap: "mail.example.com", ssh: "bastion.example.com", postgres: "db.example.com", mysql: "db.example.com", redis: "cache.example.com",
  websocket: "wss://example.com/socket", grpc: "checkout.example.com:443", udp: "game.example.com:27015", flow: "https://shop.example.com", domain: "example.com", heartbeat: "pg_dump on db-1",
};

export interface FieldsProps {
  spec: Spec;
  problems: Problems;
  change: (part: Partial<Spec>) => void;
}

export function Fields({ spec, problems, change }: FieldsProps): JSX.Element {
  const channels = useLoad("/channels", { query: { limit: 200 } }).data?.items ?? [];
  const { kind = "http", labels } = spec;
  /** What another kind does not read would be refused. */
  const turn = (next: string): void => {
    const foreign = SECTIONS.flatMap((section) => section.options).filter((option) => !isOf(option, next));
    const rest = foreign.reduce<Record<string, unknown>>((left, { at }) => withValue(left, at, undefined), spec);
    const gone = Object.keys(spec).filter((part) => !(part in rest)).map((part) => [part, undefined]);
    change({ ...rest, ...Object.fromEntries(gone), kind: next });
  };
  const notify = spec.notify ?? [];
  return (
    <>
      <fieldset>
        <legend>What</legend>
        <Field label="Kind" name="kind" problems={problems}>
          <select value={kind} onChange={(event) => turn(event.currentTarget.value)}>
            {Object.entries(KIND).map(([word, name]) => <option key={word} value={word}>{name}</option>)}
          </select>
        </Field>
        <Field label="Target" name="target" problems={problems}>
          <input required placeholder={PLACEHOLDER[kind] ?? ""} value={spec.target} onInput={(event) => change({ target: event.currentTarget.value })} />
        </Field>
        <div class="grid">
          <Field label="Name" name="name" problems={problems}>
            <input required placeholder="shop-health" value={spec.name} onInput={(event) => change({ name: event.currentTarget.value })} />
          </Field>
          <Field label="Every" name="interval" problems={problems}>
            <input value={spec.interval} onInput={(event) => change({ interval: event.currentTarget.value })} />
          </Field>
          <Field label="Times out after" name="timeout" problems={problems}>
            <input placeholder="10s" value={text(spec.timeout)} onInput={(event) => change({ timeout: event.currentTarget.value || null })} />
          </Field>
        </div>
        <Field label="Labels" name="labels" problems={problems} hint="Such as team:payments, tier:1. Routes and filters use them.">
          <Typed as="labels" value={labels} change={(value) => change({ labels: value as Record<string, string> | undefined })} placeholder="team:payments" />
        </Field>
      </fieldset>
      {SECTIONS.map((section) => <Options key={section.title} section={section} kind={kind} spec={spec} problems={problems} change={change} />)}
      {kind !== "heartbeat" && <Policy spec={spec} problems={problems} change={change} />}
      <fieldset>
        <legend>Who is notified</legend>
        <div class="checks">
          {channels.map((channel) => (
            <label key={channel.id}>
              <input type="checkbox" checked={notify.includes(channel.name)}
                onChange={() => change({ notify: notify.includes(channel.name) ? notify.filter((name) => name !== channel.name) : [...notify, channel.name] })} /> {channel.name}
            </label>
          ))}
        </div>
        <p class="hint">{notify.length > 0 ? "Routes may add others." : "Without a choice: the channels that routes name, or all default channels."}</p>
        <Field label="" name="notify" problems={problems}><span /></Field>
      </fieldset>
    </>
  );
}

interface OptionsProps extends FieldsProps {
  section: Section;
  kind: string;
}

function Options({ section, kind, spec, problems, change }: OptionsProps): JSX.Element {
  const options = section.options.filter((option) => isOf(option, kind));
  const isUsed = options.some(({ at }) => valueAt(spec, at) !== undefined);
  const isWrong = Object.keys(problems).some((field) => options.some(({ at }) => field.startsWith(at)));
  // A section stays open when its last value is deleted, so that the next one can be typed.
  const wasNeeded = useRef(false);
  wasNeeded.current ||= isUsed || isWrong;
  // A field that is cleared is sent as absent, so the whole part is set.
  const set = (at: string, value: unknown): void => {
    const [part = ""] = at.split(".");
    change({ [part]: withValue(spec, at, value)[part] });
  };
  const grid = (
    <div class="grid">
      {options.map(({ at, label, as = "text", placeholder, isSecret }) => (
        <Field key={at} label={label} name={at} problems={problems}>
          <Typed as={as} value={valueAt(spec, at)} change={(value) => set(at, value)} placeholder={placeholder} isSecret={isSecret} />
        </Field>
      ))}
    </div>
  );
  const fields = <>{grid}{options.some((option) => option.isSecret) && <SecretHint fields="Passwords, tokens and headers" />}</>;
  if (options.length === 0) return <></>;
  return section.more ? (
    <details class="more" open={wasNeeded.current}><summary>{section.title}</summary>{fields}</details>
  ) : <fieldset><legend>{section.title}</legend>{fields}</fieldset>;
}
