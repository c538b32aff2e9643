// The credentials of a monitor, or of a step.
import { type Option, choicesOf, valueAt, withValue } from "../field";
import { withScheme } from "../normalise";

const login = (scheme: string): Option[] => [
  { at: `${scheme}.username`, label: "Username", as: "text", isRequired: true },
  { at: `${scheme}.password`, label: "Password", as: "secret", isRequired: true },
];

const SCHEMES: Record<string, Option[]> = {
  bearer: [
    {
      at: "bearer",
      label: "Bearer token",
      as: "secret",
      isRequired: true,
      isWide: true,
      complete: (text) => text.trim().replace(/^bearer\s+/i, ""),
    },
  ],
  basic: login("basic"),
  oauth2: [
    {
      at: "oauth2.token_url",
      label: "Token URL",
      example: "https://login.example.com/oauth/token",
      isRequired: true,
      isWide: true,
      complete: withScheme,
    },
    { at: "oauth2.client_id", label: "Client ID", isRequired: true },
    { at: "oauth2.client_secret", label: "Client secret", as: "secret", isRequired: true },
    { at: "oauth2.scopes", label: "Scopes", as: "list", example: ["orders.read"] },
    { at: "oauth2.audience", label: "Audience" },
  ],
  digest: login("digest"),
  aws_sigv4: [
    { at: "aws_sigv4.access_key_id", label: "Access key ID", isRequired: true },
    {
      at: "aws_sigv4.secret_access_key",
      label: "Secret access key",
      as: "secret",
      isRequired: true,
    },
    { at: "aws_sigv4.session_token", label: "Session token", as: "secret" },
    { at: "aws_sigv4.region", label: "AWS region", example: "eu-west-1", isRequired: true },
    { at: "aws_sigv4.service", label: "AWS service", example: "execute-api", isRequired: true },
  ],
};
const LABELS = {
  bearer: "Bearer",
  basic: "Basic",
  oauth2: "OAuth 2",
  digest: "Digest",
  aws_sigv4: "AWS Signature V4",
};

const blank = (scheme: unknown): unknown =>
  SCHEMES[String(scheme)]
    ?.filter(({ isRequired }) => isRequired)
    .reduce((auth, { at }) => withValue(auth, at, ""), {});

/** The fields of the credentials `at` this place. `none` says what holds without them. */
export function authOptions(at: string, none: string): Option[] {
  const get = (scope: unknown): unknown => Object.keys(valueAt(scope, at) ?? {})[0];
  return [
    {
      at,
      label: "Auth type",
      as: "choice",
      choices: [[undefined, none], ...choicesOf(Object.keys(SCHEMES), LABELS)],
      get,
      set: (scope, scheme) => withValue(scope, at, blank(scheme)),
    },
    ...Object.entries(SCHEMES).flatMap(([scheme, options]) =>
      options.map((option) => ({
        ...option,
        at: `${at}.${option.at}`,
        when: (scope: unknown) => get(scope) === scheme,
      })),
    ),
  ];
}
