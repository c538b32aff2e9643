// Authentication fields for a monitor or a flow step.
import { type FieldDefinition, toChoices, valueAt, withValue } from "../field";
import { withScheme } from "../normalise";

const loginFields = (scheme: string): FieldDefinition[] => [
  { path: `${scheme}.username`, label: "Username", control: "text", isRequired: true },
  { path: `${scheme}.password`, label: "Password", control: "secret", isRequired: true },
];

const FIELDS_BY_AUTH_SCHEME: Record<string, FieldDefinition[]> = {
  bearer: [
    {
      path: "bearer",
      label: "Bearer token",
      control: "secret",
      isRequired: true,
      isWide: true,
      normalise: (text) => text.trim().replace(/^bearer\s+/i, ""),
    },
  ],
  basic: loginFields("basic"),
  oauth2: [
    {
      path: "oauth2.token_url",
      label: "Token URL",
      example: "https://login.example.com/oauth/token",
      isRequired: true,
      isWide: true,
      normalise: withScheme,
    },
    { path: "oauth2.client_id", label: "Client ID", isRequired: true },
    { path: "oauth2.client_secret", label: "Client secret", control: "secret", isRequired: true },
    { path: "oauth2.scopes", label: "Scopes", control: "list", example: ["orders.read"] },
    { path: "oauth2.audience", label: "Audience" },
  ],
  digest: loginFields("digest"),
  aws_sigv4: [
    { path: "aws_sigv4.access_key_id", label: "Access key ID", isRequired: true },
    {
      path: "aws_sigv4.secret_access_key",
      label: "Secret access key",
      control: "secret",
      isRequired: true,
    },
    { path: "aws_sigv4.session_token", label: "Session token", control: "secret" },
    { path: "aws_sigv4.region", label: "AWS region", example: "eu-west-1", isRequired: true },
    { path: "aws_sigv4.service", label: "AWS service", example: "execute-api", isRequired: true },
  ],
};

const AUTH_SCHEME_LABELS = {
  bearer: "Bearer",
  basic: "Basic",
  oauth2: "OAuth 2",
  digest: "Digest",
  aws_sigv4: "AWS Signature V4",
};

const emptyCredentials = (scheme: unknown): unknown =>
  FIELDS_BY_AUTH_SCHEME[String(scheme)]
    ?.filter(({ isRequired }) => isRequired)
    .reduce((auth, { path }) => withValue(auth, path, ""), {});

/** Returns the fields for the credentials stored at `path`, such as `http.auth`. */
export function authFields(path: string, noAuthLabel: string): FieldDefinition[] {
  const getScheme = (values: unknown): unknown => Object.keys(valueAt(values, path) ?? {})[0];
  return [
    {
      path,
      label: "Auth type",
      control: "select",
      choices: [
        [undefined, noAuthLabel],
        ...toChoices(Object.keys(FIELDS_BY_AUTH_SCHEME), AUTH_SCHEME_LABELS),
      ],
      get: getScheme,
      set: (values, scheme) => withValue(values, path, emptyCredentials(scheme)),
    },
    ...Object.entries(FIELDS_BY_AUTH_SCHEME).flatMap(([scheme, fields]) =>
      fields.map((field) => ({
        ...field,
        path: `${path}.${field.path}`,
        isVisible: (values: unknown) => getScheme(values) === scheme,
      })),
    ),
  ];
}
