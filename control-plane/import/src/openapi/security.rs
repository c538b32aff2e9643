//! Selects the security scheme to use for each operation.

use super::document::{Document, Operation, Version, array_items, object_entries};
use super::request::{ParameterLocation, RequestBuilder};
use super::scheme::{self, SecurityScheme};
use crate::draft::Draft;
use crate::name;
use anyhow::{Result, ensure};
use hyperverge_control_core::secrets::redact;
use hyperverge_protocol::monitor::Auth;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use url::Url;

const UNREDACTED_KEY_NOTE: &str = "API key masking: this header or parameter is visible to viewers. Store the key as a secret \
     and set its variable to `{{secret.NAME}}`";

/// A set of named security schemes that a request must satisfy together.
type Requirement<'a> = Vec<(&'a str, SecurityScheme<'a>)>;

pub(super) struct CredentialSelector<'a> {
    document: Document<'a>,
    /// The document's security scheme definitions, keyed by name.
    definitions: &'a Value,
    preference: SchemePreference<'a>,
    pub(super) warnings: BTreeSet<String>,
}

/// The security scheme requested with `--credentials`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SchemePreference<'a> {
    Auto,
    Anonymous,
    Scheme(&'a str),
}

impl<'a> CredentialSelector<'a> {
    pub(super) fn new(document: Document<'a>, requested_scheme: Option<&str>) -> Result<Self> {
        let definitions = document.lookup_reference(match document.version {
            Version::Swagger2 => "#/securityDefinitions",
            Version::OpenApi30 | Version::OpenApi31 => "#/components/securitySchemes",
        });
        let definitions =
            definitions.and_then(|value| document.resolve(value)).unwrap_or(&Value::Null);

        let names: Vec<&str> = object_entries(definitions).map(|(name, _)| name).collect();
        let preference = match requested_scheme.map(str::trim) {
            None => SchemePreference::Auto,
            Some(requested) => {
                let matching_name =
                    names.iter().copied().find(|name| name.eq_ignore_ascii_case(requested));
                let valid_names = [names.as_slice(), &["none"]].concat().join(", ");
                ensure!(
                    matching_name.is_some() || requested.eq_ignore_ascii_case("none"),
                    "--credentials must be one of {valid_names}"
                );
                matching_name.map_or(SchemePreference::Anonymous, SchemePreference::Scheme)
            }
        };
        Ok(Self { document, definitions, preference, warnings: BTreeSet::new() })
    }

    pub(super) fn apply(
        &mut self,
        operation: &Operation<'a>,
        prefix: &str,
        request: &mut RequestBuilder,
        draft: &mut Draft,
    ) -> Result<(), String> {
        for (name, scheme) in self.select_requirement(operation, &request.base)? {
            let variable_prefix = name::secret_env_var(prefix, name);
            if matches!(scheme, SecurityScheme::ApiKey(ParameterLocation::Header, header) if header.eq_ignore_ascii_case("authorization"))
            {
                let message = "sets the entire `Authorization` header, so include the scheme in its \
                     variable, such as `Token abc`";
                self.warnings.insert(format!("`{name}` {message}"));
            }
            scheme::apply(scheme, &variable_prefix, request, draft);
        }
        Ok(())
    }

    fn select_requirement(
        &mut self,
        operation: &Operation<'a>,
        base: &Url,
    ) -> Result<Requirement<'a>, String> {
        let declared_requirements =
            operation.fields.get("security").or_else(|| self.document.root.get("security"));
        let mut candidates: Vec<_> = match (declared_requirements, self.preference) {
            (_, SchemePreference::Anonymous) | (None, SchemePreference::Auto) => Vec::new(),
            // Use the requested scheme anyway, because many documents define a scheme without
            // saying which operations need it.
            (None, SchemePreference::Scheme(name)) => {
                vec![self.resolve_requirement([(name, &Value::Null)], base)]
            }
            (Some(declared), _) => array_items(declared)
                .map(|requirement| self.resolve_requirement(object_entries(requirement), base))
                .collect(),
        };

        let describe = |candidate: &Result<Requirement<'_>, String>| {
            candidate.iter().flatten().map(|(name, _)| *name).collect::<Vec<_>>().join("` with `")
        };
        let rank = |candidate: &Result<Requirement<'_>, String>| match candidate {
            Ok(schemes)
                if schemes
                    .iter()
                    .any(|(name, _)| self.preference == SchemePreference::Scheme(name)) =>
            {
                None
            }
            Ok(schemes) => Some(schemes.iter().map(|(_, scheme)| scheme.rank()).max().unwrap_or(0)),
            Err(_) => Some(u8::MAX),
        };
        let Some(best_index) = (0..candidates.len()).min_by_key(|index| rank(&candidates[*index]))
        else {
            return Ok(Vec::new());
        };

        // Warn if the selection differs from the first non-interactive scheme, which is what
        // imports made with version 0.3.0 use.
        let is_non_interactive = |candidate: &&Result<Requirement<'_>, String>| {
            candidate.as_ref().is_ok_and(|schemes| {
                !schemes
                    .iter()
                    .any(|(_, scheme)| matches!(scheme, SecurityScheme::InteractiveToken))
            })
        };
        let chosen_name = describe(&candidates[best_index]);
        let first = candidates.iter().find(is_non_interactive).map(describe);
        if let Some(first) = first.filter(|first_name| {
            self.preference == SchemePreference::Auto
                && !chosen_name.is_empty()
                && *first_name != chosen_name
        }) {
            let message = format!(
                "using `{chosen_name}` instead of the first listed scheme, `{first}`. Use \
                 --credentials to choose another"
            );
            self.warnings.insert(message);
        }
        candidates.swap_remove(best_index)
    }

    /// Resolves a security requirement, given as `(scheme name, scopes)` pairs.
    fn resolve_requirement(
        &self,
        required_schemes: impl IntoIterator<Item = (&'a str, &'a Value)>,
        base: &Url,
    ) -> Result<Requirement<'a>, String> {
        let mut schemes = Vec::new();
        for (name, scopes) in required_schemes {
            let error = |reason: &str| format!("the security scheme `{name}` {reason}");
            let fields = self
                .definitions
                .get(name)
                .ok_or_else(|| error("is not defined in the document"))?;
            let scheme = scheme::parse(self.document.resolve(fields)?, scopes, base);
            schemes.push((name, scheme.ok_or_else(|| error("cannot be imported"))?));
        }

        if schemes
            .iter()
            .filter(|(_, scheme)| !matches!(scheme, SecurityScheme::ApiKey(..)))
            .count()
            > 1
        {
            return Err(
                "the operation requires two security schemes that both use the `Authorization` \
                 header"
                    .to_owned(),
            );
        }
        Ok(schemes)
    }
}

/// Pauses a monitor whose token URL isn't on the server from `--base-url`, because the document's
/// token URL may belong to another environment than the user's client secret.
pub(super) fn pause_for_other_token_server(base: &Url, draft: &mut Draft) {
    if let Some(Auth::Oauth2(client)) = &draft.spec.http.auth
        && let Ok(token_url) = Url::parse(&client.token_url)
        && token_url.origin() != base.origin()
    {
        draft.pause(&format!(
            "sending the client secret to {}, which --base-url doesn't replace: check `token_url`, \
             then remove `enabled: false`",
            token_url.origin().ascii_serialization()
        ));
    }
}

/// Adds a note if a secret is sent in a field that the control plane doesn't redact.
pub(super) fn note_unredacted_secrets(draft: &mut Draft) {
    let mut redacted = redact(&draft.spec);
    redacted.http.auth = None;
    let redacted_json = json!(redacted).to_string();
    if draft.secrets.values().any(|placeholder| redacted_json.contains(placeholder)) {
        draft.notes.push(UNREDACTED_KEY_NOTE);
    }
}
