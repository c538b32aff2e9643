//! Formats schema violations. The validator's own messages are not used, because they quote the
//! value, which may be secret.

use crate::redaction::excerpt;
use boon::{ErrorKind, InstanceToken, ValidationError};

/// Maximum number of characters of a field name to include in a message.
const NAME_CHARS: usize = 60;

/// Describes a violation, for example `$.items[3].price is string, expected number`.
pub(super) fn of(error: &ValidationError<'_, '_>) -> String {
    let cause = cause(error);
    let mut path = "$".to_owned();
    for token in &cause.instance_location.tokens {
        path += &match token {
            InstanceToken::Prop(name) => format!(".{}", excerpt(name, NAME_CHARS)),
            InstanceToken::Item(index) => format!("[{index}]"),
        };
    }

    let first = |name: Option<&str>| excerpt(name.unwrap_or_default(), NAME_CHARS);
    match &cause.kind {
        ErrorKind::Type { got, want } => {
            let want: Vec<String> = want.iter().map(|one| one.to_string()).collect();
            format!("{path} is {got}, expected {} (type)", want.join(" or "))
        }
        ErrorKind::Required { want } => {
            format!("{path}.{} is missing (required)", first(want.first().copied()))
        }
        ErrorKind::AdditionalProperties { got } => {
            let name = first(got.first().map(|name| &**name));
            format!("{path}.{name} is not allowed (additionalProperties)")
        }
        ErrorKind::Format { want, .. } => format!("{path} is no {want} (format)"),
        kind => match kind.keyword_path() {
            Some(rule) => format!("{path} breaks the rule `{}`", rule.keyword),
            None => format!("{path} is not allowed"),
        },
    }
}

/// Returns the most deeply nested error. For `anyOf` and `oneOf`, this comes from the branch that
/// was closest to matching.
///
/// Ties are broken deterministically, so the same response always produces the same message.
fn cause<'e, 's, 'v>(error: &'e ValidationError<'s, 'v>) -> &'e ValidationError<'s, 'v> {
    let depth = |error: &ValidationError<'_, '_>| error.instance_location.tokens.len();
    let is_choice = matches!(error.kind, ErrorKind::AnyOf | ErrorKind::OneOf(_));
    let causes = || error.causes.iter().filter(|one| !super::rounding::explains(one));

    let distance = |one| if is_choice { wrong_tags(one, depth(error) + 1) } else { 0 };
    let least = causes().map(distance).min();
    let nearest =
        causes().filter(|one| Some(distance(one)) == least).map(cause).min_by_key(|one| {
            (
                std::cmp::Reverse(depth(one)),
                matches!(one.kind, ErrorKind::Type { .. }),
                one.schema_url,
            )
        });

    let says_more = |one: &&ValidationError<'_, '_>| {
        !is_choice || depth(one) > depth(error) || !matches!(one.kind, ErrorKind::Type { .. })
    };
    nearest.filter(says_more).unwrap_or(error)
}

/// Counts the discriminator fields at `depth`, such as `kind`, that differ from their only allowed
/// value. A mismatch suggests that the response was meant for another branch of the union.
fn wrong_tags(error: &ValidationError<'_, '_>, depth: usize) -> usize {
    let is_tag = match &error.kind {
        ErrorKind::Const { .. } => true,
        ErrorKind::Enum { want } => want.len() == 1,
        _ => false,
    };

    let below = error.causes.iter().map(|one| wrong_tags(one, depth));
    match error.instance_location.tokens.len() {
        own if own > depth => 0,
        own if is_tag => usize::from(own == depth),
        _ if matches!(error.kind, ErrorKind::AnyOf | ErrorKind::OneOf(_)) => {
            below.min().unwrap_or(0)
        }
        _ => below.sum(),
    }
}
