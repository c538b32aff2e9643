//! Names what a build lacks. `cargo install --git` builds no console, and does not read `.cargo/config.toml`.

const CONSOLE: &str = "the web console";
const SQLITE_OPTIONS: &str =
    "the SQLite options that speed up writes and erase old secrets from the database file";

/// One line for the log at start, or `None` for a complete build.
pub fn advice_on_build(lacks_console: bool, lacks_sqlite_options: bool) -> Option<String> {
    let parts = [(lacks_console, CONSOLE), (lacks_sqlite_options, SQLITE_OPTIONS)];
    let missing: Vec<&str> = parts.iter().filter(|part| part.0).map(|part| part.1).collect();
    (!missing.is_empty()).then(|| {
        format!(
            "this build lacks {}; for a complete one, install a package or run `make packages` in a clone of the source",
            missing.join(" and ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::advice_on_build;

    #[test]
    fn advice_names_only_missing_parts() {
        assert_eq!(advice_on_build(false, false), None);
        for (console, sqlite) in [(true, false), (false, true), (true, true)] {
            let advice = advice_on_build(console, sqlite).unwrap();
            assert_eq!((advice.contains("console"), advice.contains("SQLite")), (console, sqlite));
            assert!(advice.contains("make packages"), "{advice}");
        }
    }
}
