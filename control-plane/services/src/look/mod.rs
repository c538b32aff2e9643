//! The web console's theme, reused in emails, reports and the pages they link to.

pub mod mail;

/// The console's colours and sizes, as CSS variables.
pub const TOKENS: &str = include_str!("../../../console/src/styles/tokens.css");

/// Replaces each `var(--name)` with its value from the light theme.
///
/// Email clients don't support CSS variables, and the light theme is suitable for printing.
pub fn light(css: &str) -> String {
    let mut parts = css.split("var(");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let known = part.split_once(')').and_then(|(name, rest)| Some([light_value(name)?, rest]));
        plain.extend(known.unwrap_or(["var(", part]));
    }
    plain
}

fn light_value(name: &str) -> Option<&'static str> {
    let value = TOKENS
        .split([';', '{'])
        .find_map(|declaration| declaration.trim().strip_prefix(name)?.strip_prefix(':'))?
        .trim();
    value.strip_prefix("light-dark(").map_or(Some(value), |both| both.split(',').next())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_gets_its_light_value_and_an_unknown_one_stays() {
        let css = light("background:var(--surface);margin:var(--s1) var(--s);color:var(--gone)");
        assert_eq!(css, "background:#ffffff;margin:4px var(--s);color:var(--gone)");
    }

    #[test]
    fn the_console_has_each_variable_that_mails_and_reports_use() {
        let sources = [
            include_str!("mail.rs"),
            include_str!("../reports/mail.rs"),
            include_str!("../reports/html/report.css"),
        ];
        for source in sources {
            assert_eq!(light(source).lines().find(|line| line.contains("var(")), None);
        }
    }
}
