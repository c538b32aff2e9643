//! The `email` channel, which sends through the operator's SMTP server.

use super::{Channel, FieldForm, KindInfo, list};
use crate::notification::limits::{EMAIL_BYTES, EMAIL_RECIPIENTS};
use crate::notification::{Outgoing, Payload};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// Email channel settings. Each recipient gets a separate email.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EmailConfig {
    #[serde(deserialize_with = "list")]
    pub to: Vec<String>,
}

impl EmailConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"to": ["somebody@example.com"]}"#,
        fields: &[("to", FieldForm::Addresses)],
        ..KindInfo::PLAIN
    };
}

impl Channel for EmailConfig {
    fn check(&self) -> Vec<FieldProblem> {
        check_recipients(&self.to, "config.to")
    }

    fn recipients(&self) -> Vec<String> {
        self.to.clone()
    }

    fn destination(&self) -> Option<&str> {
        None
    }

    fn payload(&self, _: &Outgoing) -> Payload {
        Payload::Mail
    }
}

pub(crate) fn check_recipients(to: &[String], field: &str) -> Vec<FieldProblem> {
    if !(1..=EMAIL_RECIPIENTS).contains(&to.len()) {
        let rule = format!("must hold 1 to {EMAIL_RECIPIENTS} addresses");
        return vec![FieldProblem::new(field, rule)];
    }

    let mut problems = Vec::new();
    for (index, address) in to.iter().enumerate() {
        let field = format!("{field}[{index}]");
        if !is_address(address) {
            problems.push(FieldProblem::new(field, "must be an e-mail address"));
        } else if to[..index].iter().any(|other| other.eq_ignore_ascii_case(address)) {
            problems.push(FieldProblem::new(field, "must not repeat"));
        }
    }
    problems
}

/// Returns `true` if `text` is a plain ASCII `local@domain` address.
///
/// Quoted local parts, comments and address literals are valid but not used for notifications in
/// practice. Rejecting them prevents header and SMTP command injection.
pub(crate) fn is_address(text: &str) -> bool {
    let Some((local, domain)) = text.rsplit_once('@') else { return false };
    let atom = |b: u8| b.is_ascii_alphanumeric() || b"!#$%&'*+-/=?^_`{|}~.".contains(&b);
    let is_valid_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
            && !label.starts_with('-')
            && !label.ends_with('-')
    };

    text.len() <= EMAIL_BYTES
        && (1..=64).contains(&local.len())
        && local.bytes().all(atom)
        && local.split('.').all(|part| !part.is_empty())
        && domain.split('.').all(is_valid_label)
}

#[cfg(test)]
mod tests {
    use crate::notification::{ChannelConfig, ChannelKind};
    use serde_json::json;

    fn fields(config: serde_json::Value) -> Vec<String> {
        let problems = ChannelConfig::read(ChannelKind::Email, config).expect_err("refused");
        problems.into_iter().map(|problem| problem.field).collect()
    }

    #[test]
    fn an_address_that_could_break_a_header_is_refused_by_its_index() {
        let good = json!({"to": ["on-call@example.com", "a.b+c@localhost", "x'y@sub.example.org"]});
        assert!(ChannelConfig::read(ChannelKind::Email, good).is_ok());
        let typed =
            ChannelConfig::read(ChannelKind::Email, json!({"to": " a@b.example, c@b.example"}));
        let recipients = typed.map(|config| config.recipients());
        assert_eq!(recipients, Ok(vec!["a@b.example".to_owned(), "c@b.example".to_owned()]));

        for bad in [
            "",
            "a",
            "@example.com",
            "a@",
            "a@b@",
            "a b@example.com",
            "a@exa mple.com",
            "a@example.com\r\nBcc: x@example.com",
            "a@[127.0.0.1]",
            "\"a\"@example.com",
            "<a@example.com>",
            "a..b@example.com",
            ".a@example.com",
            "a@-b.com",
            "a@b..com",
            "ä@example.com",
            "a,b@example.com",
            "a@example.com,",
        ] {
            let found = fields(json!({ "to": ["ok@example.com", bad] }));
            assert_eq!(found, ["config.to[1]"], "{bad:?}");
        }
        assert_eq!(fields(json!({"to": []})), ["config.to"]);
        assert_eq!(fields(json!({"to": ["a@b", "A@B"]})), ["config.to[1]"]);
    }
}
