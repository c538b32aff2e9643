//! The web console's theme, reused in emails, reports and the pages they link to.

pub mod mail;

/// The console's colours and sizes, as CSS variables.
pub const DESIGN_TOKENS: &str = include_str!("../../../console/src/styles/tokens.css");

/// Replaces each `var(--name)` with its value from the light theme.
///
/// Email clients don't support CSS variables, and the light theme is suitable for printing.
pub fn inline_css_vars(css: &str) -> String {
    let mut parts = css.split("var(");
    let mut output = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let resolved =
            part.split_once(')').and_then(|(name, rest)| Some([light_theme_value(name)?, rest]));
        output.extend(resolved.unwrap_or(["var(", part]));
    }
    output
}

fn light_theme_value(name: &str) -> Option<&'static str> {
    let value = DESIGN_TOKENS
        .split([';', '{'])
        .find_map(|declaration| declaration.trim().strip_prefix(name)?.strip_prefix(':'))?
        .trim();
    value.strip_prefix("light-dark(").map_or(Some(value), |args| args.split(',').next())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inlining_css_variables_leaves_unknown_names_unchanged() {
        let css = inline_css_vars(
            "background:var(--surface);margin:var(--s1) var(--s);color:var(--gone)",
        );
        assert_eq!(css, "background:#ffffff;margin:4px var(--s);color:var(--gone)");
    }

    #[test]
    fn css_variables_in_emails_and_reports_are_defined() {
        let sources = [
            include_str!("mail.rs"),
            include_str!("../reports/mail.rs"),
            include_str!("../reports/html/report.css"),
        ];
        for source in sources {
            assert_eq!(inline_css_vars(source).lines().find(|line| line.contains("var(")), None);
        }
    }
}
