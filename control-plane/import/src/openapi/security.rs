//! Selects the security scheme to use for each operation.

use super::document::{Document, Operation, Version, entries, items};
use super::request::{Place, Request};
use super::scheme::{self, Scheme};
use crate::draft::Draft;
use crate::name;
use anyhow::{Result, ensure};
use hyperverge_control_core::secrets::redact;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use url::Url;

const VISIBLE_KEY: &str = "the protection of its key, which viewers can read under this name of a \
    header or parameter: set its variable to `{{secret.NAME}}` of a named secret";

/// A set of named security schemes that a request must satisfy together.
type Requirement<'a> = Vec<(&'a str, Scheme<'a>)>;

pub(super) struct Credentials<'a> {
    document: Document<'a>,
    /// The document's security scheme definitions, keyed by name.
    defined: &'a Value,
    wish: Wish<'a>,
    pub(super) warnings: BTreeSet<String>,
}

/// The security scheme requested with `--credentials`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wish<'a> {
    Best,
    Anonymous,
    Scheme(&'a str),
}

impl<'a> Credentials<'a> {
    pub(super) fn new(document: Document<'a>, wanted: Option<&str>) -> Result<Self> {
        let defined = document.target(match document.version {
            Version::Swagger2 => "#/securityDefinitions",
            Version::OpenApi30 | Version::OpenApi31 => "#/components/securitySchemes",
        });
        let defined = defined.and_then(|it| document.resolve(it)).unwrap_or(&Value::Null);

        let names: Vec<&str> = entries(defined).map(|(name, _)| name).collect();
        let wish = match wanted.map(str::trim) {
            None => Wish::Best,
            Some(wanted) => {
                let known = names.iter().copied().find(|name| name.eq_ignore_ascii_case(wanted));
                let all = [names.as_slice(), &["none"]].concat().join(", ");
                ensure!(
                    known.is_some() || wanted.eq_ignore_ascii_case("none"),
                    "--credentials must be one of {all}"
                );
                known.map_or(Wish::Anonymous, Wish::Scheme)
            }
        };
        Ok(Self { document, defined, wish, warnings: BTreeSet::new() })
    }

    pub(super) fn add(
        &mut self,
        operation: &Operation<'a>,
        prefix: &str,
        request: &mut Request,
        draft: &mut Draft,
    ) -> Result<(), String> {
        for (name, scheme) in self.choose(operation, &request.base)? {
            let stem = name::variable(prefix, name);
            if matches!(scheme, Scheme::Key(Place::Header, header) if header.eq_ignore_ascii_case("authorization"))
            {
                let what = "is the whole header `Authorization`. Its variable needs the first word too, such as `Token abc`";
                self.warnings.insert(format!("`{name}` {what}"));
            }
            scheme::add(scheme, &stem, request, draft);
        }
        Ok(())
    }

    fn choose(&mut self, operation: &Operation<'a>, base: &Url) -> Result<Requirement<'a>, String> {
        let listed =
            operation.fields.get("security").or_else(|| self.document.root.get("security"));
        let mut choices: Vec<_> = match (listed, self.wish) {
            (_, Wish::Anonymous) | (None, Wish::Best) => Vec::new(),
            // Use the requested scheme anyway, because many documents define a scheme without
            // saying which operations need it.
            (None, Wish::Scheme(name)) => vec![self.requirement([(name, &Value::Null)], base)],
            (Some(listed), _) => {
                items(listed).map(|one| self.requirement(entries(one), base)).collect()
            }
        };

        let names = |choice: &Result<Requirement<'_>, String>| {
            choice.iter().flatten().map(|(name, _)| *name).collect::<Vec<_>>().join("` with `")
        };
        let rank = |choice: &Result<Requirement<'_>, String>| match choice {
            Ok(schemes) if schemes.iter().any(|(name, _)| self.wish == Wish::Scheme(name)) => None,
            Ok(schemes) => Some(schemes.iter().map(|(_, one)| one.rank()).max().unwrap_or(0)),
            Err(_) => Some(u8::MAX),
        };
        let Some(best) = (0..choices.len()).min_by_key(|at| rank(&choices[*at])) else {
            return Ok(Vec::new());
        };

        // Warn if the selection differs from the first non-interactive scheme, which is what
        // imports made with version 0.3.0 use.
        let is_lasting = |it: &&Result<Requirement<'_>, String>| {
            it.as_ref()
                .is_ok_and(|all| !all.iter().any(|(_, one)| matches!(one, Scheme::PersonalToken)))
        };
        let (chosen, first) = (names(&choices[best]), choices.iter().find(is_lasting).map(names));
        if let Some(first) =
            first.filter(|it| self.wish == Wish::Best && !chosen.is_empty() && *it != chosen)
        {
            let what = format!(
                "`{chosen}` is used, although `{first}` comes first. --credentials chooses another"
            );
            self.warnings.insert(what);
        }
        choices.swap_remove(best)
    }

    /// Resolves a security requirement, given as `(scheme name, scopes)` pairs.
    fn requirement(
        &self,
        wanted: impl IntoIterator<Item = (&'a str, &'a Value)>,
        base: &Url,
    ) -> Result<Requirement<'a>, String> {
        let mut schemes = Vec::new();
        for (name, scopes) in wanted {
            let refusal = |why: &str| format!("its security scheme `{name}` {why}");
            let fields = self.defined.get(name).ok_or_else(|| refusal("is not in the document"))?;
            let scheme = scheme::read(self.document.resolve(fields)?, scopes, base);
            schemes.push((name, scheme.ok_or_else(|| refusal("cannot be imported"))?));
        }

        if schemes.iter().filter(|(_, scheme)| !matches!(scheme, Scheme::Key(..))).count() > 1 {
            return Err("it needs two schemes for the header `Authorization` at once".to_owned());
        }
        Ok(schemes)
    }
}

/// Adds a note if a secret is sent in a field that the control plane doesn't redact.
pub(super) fn note_visible_keys(draft: &mut Draft) {
    let mut shown = redact(&draft.spec);
    shown.http.auth = None;
    let shown = json!(shown).to_string();
    if draft.secrets.values().any(|placeholder| shown.contains(placeholder)) {
        draft.notes.push(VISIBLE_KEY);
    }
}
