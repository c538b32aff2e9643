//! Converts a condition of Gatus about the body to an expression in CEL.

use serde_json::json;

/// Converts a comparison of the body, or of a value in a JSON body.
pub(super) fn of(left: &str, sign: &str, right: &str) -> Option<String> {
    let path = |text: &str| {
        let path = text.strip_prefix("[BODY]")?;
        let fits = path.chars().all(|c| c.is_ascii_alphanumeric() || "._[]".contains(c));
        fits.then(|| match path {
            "" => "response.body".to_owned(),
            path => format!("response.json(){path}"),
        })
    };
    let inner = |name: &str| left.strip_prefix(name)?.strip_suffix(')').and_then(path);
    if let Some(path) = inner("has(") {
        return match right {
            "true" => Some(format!("has({path})")),
            "false" => Some(format!("!has({path})")),
            _ => None,
        };
    }
    let value = match inner("len(") {
        // `len([BODY])` is the length of a list in the body, which cannot be converted.
        Some(path) if path != "response.body" => format!("size({path})"),
        Some(_) => return None,
        None => path(left)?,
    };
    let inside = |name: &str| right.strip_prefix(name)?.strip_suffix(')');
    let not = if sign == "!=" { "!" } else { "" };
    let is_equality = matches!(sign, "==" | "!=");
    if let Some(list) = inside("any(").filter(|_| is_equality) {
        let list: Vec<String> = list.split(',').map(|one| literal(one.trim())).collect();
        return Some(format!("{not}({value} in [{}])", list.join(", ")));
    }
    if let Some(pattern) = inside("pat(").filter(|_| is_equality) {
        return Some(format!("{not}{value}.matches({})", json!(regex(pattern))));
    }
    if right.contains('(') || right.starts_with('[') {
        return None;
    }
    Some(format!("{value} {sign} {}", literal(right)))
}

/// Numbers, `true` and `false` stay as they are. Anything else is text.
fn literal(text: &str) -> String {
    let is_plain = text.parse().is_ok_and(f64::is_finite) || text == "true" || text == "false";
    if is_plain { text.to_owned() } else { json!(text).to_string() }
}

/// Converts a pattern, in which `*` matches any text, to a regular expression.
fn regex(pattern: &str) -> String {
    let each = |c: char| match c {
        '*' => ".*".to_owned(),
        c if c.is_alphanumeric() || c == ' ' || c == '_' => c.to_string(),
        c if c.is_ascii() => format!("\\{c}"),
        c => c.to_string(),
    };
    format!("(?s)^{}$", pattern.chars().map(each).collect::<String>())
}
