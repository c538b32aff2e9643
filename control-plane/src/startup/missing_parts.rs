//! Warns about an incomplete build. Cargo doesn't build the console, and `cargo install --git` also ignores
//! `.cargo/config.toml`.

const NO_CONSOLE: &str = "this build lacks the web console; to add it, run `make console` in a clone of \
    the repository and rebuild, or install a package";
const NO_SQLITE_OPTIONS: &str = "this build lacks the SQLite options that speed up writes and erase \
    old secrets from the database file; build in a clone of the repository, or install a package";

/// Returns a warning to log at startup, or `None` if the build is complete.
pub fn advice_on_build(lacks_console: bool, lacks_sqlite_options: bool) -> Option<String> {
    let warnings: Vec<&str> =
        [(lacks_console, NO_CONSOLE), (lacks_sqlite_options, NO_SQLITE_OPTIONS)]
            .into_iter()
            .filter_map(|(is_missing, warning)| is_missing.then_some(warning))
            .collect();
    (!warnings.is_empty()).then(|| warnings.join(". Also, "))
}

#[cfg(test)]
mod tests {
    use super::advice_on_build;

    #[test]
    fn advice_names_only_missing_parts() {
        assert_eq!(advice_on_build(false, false), None);
        for (console, sqlite) in [(true, false), (false, true), (true, true)] {
            let advice = advice_on_build(console, sqlite).unwrap();
            assert_eq!(advice.contains("`make console`"), console, "{advice}");
            assert_eq!(advice.contains("SQLite"), sqlite, "{advice}");
        }
    }
}
