//! Converts conditions of Gatus, such as `[STATUS] == 200`, to fields and assertions.

use super::assertion;
use crate::import::draft::{ANY_STATUS, Draft};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, StatusRange};

const DAY_MS: u64 = 86_400_000;

/// Adds a condition to a monitor, or to its report.
pub(super) fn add(condition: &str, draft: &mut Draft) {
    if convert(condition, draft).is_none() {
        let is_domain = condition.to_uppercase().contains("[DOMAIN_EXPIRATION]");
        let advice = if is_domain { ": create a `domain` monitor" } else { "" };
        draft.leave_out(format!("the condition `{condition}`{advice}"));
    }
}

fn convert(condition: &str, draft: &mut Draft) -> Option<()> {
    let (left, sign, right) = parts(condition)?;
    // Gatus ignores the case of `[STATUS]`, but not the case of a path after `[BODY]`.
    let name_ends = left.find(']').unwrap_or(0);
    let left = format!("{}{}", placeholder(&left[..name_ends]), &left[name_ends..]);
    let spec = &mut draft.spec;
    let expect = &mut spec.expect;
    match (spec.kind, left.as_str(), sign, right) {
        // Every check of the kind tests this.
        (_, "[CONNECTED]", "==", "true")
        | (Kind::Grpc, "[BODY].status", "==", "SERVING")
        | (Kind::Dns, "[BODY]", "==", "pat(*.*.*.*)") => {}
        (_, "[RESPONSE_TIME]", "<" | "<=", _) => {
            let limit = right.parse().map(Span::from_millis).or_else(|_| right.parse()).ok()?;
            expect.latency = Some(expect.latency.map_or(limit, |other| other.min(limit)));
        }
        (_, "[CERTIFICATE_EXPIRATION]", ">" | ">=", _) => {
            let days = right.parse::<Span>().ok()?.as_millis().div_ceil(DAY_MS);
            let days = u32::try_from(days).ok().filter(|days| *days > 0)?;
            expect.certificate_days = expect.certificate_days.max(Some(days));
        }
        (Kind::Dns, "[DNS_RCODE]", "==", _) if expect.rcode.is_empty() => {
            expect.rcode = choices(right).map(str::to_owned).collect();
        }
        (Kind::Dns, "[BODY]", "==", _) if !right.ends_with(')') => {
            expect.answers.push(right.to_owned());
        }
        (Kind::Websocket, "[BODY]", "==", _) if spec.websocket.expect.is_none() => {
            spec.websocket.expect = Some(contained(right)?.to_owned());
        }
        (Kind::Udp, "[BODY]", "==", _) if spec.udp.expect.is_none() => {
            spec.udp.expect = Some(contained(right)?.to_owned());
        }
        (Kind::Http, "[STATUS]", ..) => draft.narrow_status(&statuses(sign, right)?),
        (Kind::Http, "[BODY]", "==" | "!=", _) if contained(right).is_some() => {
            draft.expect_text(contained(right)?, sign == "==");
        }
        (Kind::Http, ..) => spec.assert.push(assertion::of(&left, sign, right)?),
        _ => return None,
    }
    Some(())
}

/// Writes the placeholder in upper case: `len([body` becomes `len([BODY`.
fn placeholder(text: &str) -> String {
    match text.split_once('[') {
        Some((function, name)) => format!("{function}[{}", name.to_uppercase()),
        None => text.to_owned(),
    }
}

fn parts(condition: &str) -> Option<(&str, &str, &str)> {
    let signs = ["==", "!=", "<=", ">=", "<", ">"];
    let (at, sign) = signs
        .iter()
        .filter_map(|sign| Some((condition.find(&format!(" {sign} "))? + 1, *sign)))
        .min()?;
    Some((condition[..at].trim(), sign, condition[at + sign.len()..].trim()))
}

/// The values of `any(a, b)`, or the one value.
fn choices(text: &str) -> impl Iterator<Item = &str> {
    let list = text.strip_prefix("any(").and_then(|list| list.strip_suffix(')'));
    list.unwrap_or(text).split(',').map(str::trim)
}

/// The text of `pat(*text*)`, if it has no further `*`.
fn contained(pattern: &str) -> Option<&str> {
    let text = pattern.strip_prefix("pat(*")?.strip_suffix("*)")?;
    (!text.is_empty() && !text.contains('*')).then_some(text)
}

fn statuses(sign: &str, right: &str) -> Option<Vec<StatusRange>> {
    if sign == "==" {
        return choices(right).map(|one| one.parse().ok()).collect();
    }
    let number: u16 = right.parse().ok()?;
    let range = match sign {
        "<" => StatusRange { last: number.checked_sub(1)?, ..ANY_STATUS },
        "<=" => StatusRange { last: number, ..ANY_STATUS },
        ">" => StatusRange { first: number.checked_add(1)?, ..ANY_STATUS },
        ">=" => StatusRange { first: number, ..ANY_STATUS },
        _ => return None,
    };
    Some(vec![range])
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn conditions_of_the_manual_keep_their_meaning() {
        for (condition, field, value) in [
            ("[STATUS] == 200", "/expect/status", json!(["200"])),
            ("[status] < 300", "/expect/status", json!(["100-299"])),
            ("[STATUS] == any(200, 429)", "/expect/status", json!(["200", "429"])),
            ("[RESPONSE_TIME] < 500", "/expect/latency", json!("500ms")),
            ("[CERTIFICATE_EXPIRATION] > 48h", "/expect/certificate_days", json!(2)),
            ("[BODY] == pat(*ok*)", "/expect/body", json!("ok")),
            ("[BODY].status == UP", "/assert/0", json!("response.json().status == \"UP\"")),
            ("len([body].Data) > 0", "/assert/0", json!("size(response.json().Data) > 0")),
            ("has([BODY].errors) == false", "/assert/0", json!("!has(response.json().errors)")),
            ("[BODY].id == any(1, b)", "/assert/0", json!("(response.json().id in [1, \"b\"])")),
            (
                "[BODY].name != pat(a.*)",
                "/assert/0",
                json!("!response.json().name.matches(\"(?s)^a\\\\..*$\")"),
            ),
        ] {
            let mut draft = Draft::new(Kind::Http, "https://a.example");
            draft.spec.expect.status = vec![ANY_STATUS];
            add(condition, &mut draft);
            assert_eq!(json!(draft.spec).pointer(field), Some(&value), "{condition}");
        }
    }
}
