//! Generates the reference pages whose sources can be read without compiling the product.
//!
//! Each page has a template in this directory, in which a line such as
//! `<!-- settings packaging/config/agent.toml -->` names a generator and its arguments. To add a
//! page, add a template and list it in [`PAGES`]. `cargo xtask references` writes the pages, and
//! [`check`] reports those that are stale.

mod fields;
mod metrics;
mod settings;

use anyhow::{Context, Result, bail};

use crate::tidy::{Finding, Tree};

const TEMPLATE_DIR: &str = "testing/tidy/src/references";
const PAGE_DIR: &str = "docs/reference";
const PAGES: [&str; 3] = ["metrics.md", "settings.md", "webhook-fields.md"];

/// Returns the path and contents of each page.
pub(crate) fn generate(tree: &Tree) -> Result<Vec<(String, String)>> {
    let mut pages = Vec::new();
    for name in PAGES {
        let template_path = format!("{TEMPLATE_DIR}/{name}.in");
        let Some(template) = tree.contents(&template_path) else { continue };
        let page = expand(tree, template).context(template_path)?;
        pages.push((format!("{PAGE_DIR}/{name}"), page));
    }
    Ok(pages)
}

/// The tidy rule, which reports each page that differs from its sources.
pub(crate) fn check(tree: &Tree) -> Vec<Finding> {
    match generate(tree) {
        Ok(pages) => pages
            .iter()
            .filter(|(path, page)| tree.contents(path) != Some(page))
            .map(|(path, _)| Finding::for_path(path, "is stale; run `make references`"))
            .collect(),
        Err(error) => vec![Finding::for_path(TEMPLATE_DIR, format!("{error:#}"))],
    }
}

fn expand(tree: &Tree, template: &str) -> Result<String> {
    let mut page = String::new();
    for line in template.lines() {
        let directive = line.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->"));
        match directive {
            Some(directive) => page.push_str(run_generator(tree, directive)?.trim()),
            None => page.push_str(line),
        }
        page.push('\n');
    }
    Ok(page)
}

fn run_generator(tree: &Tree, directive: &str) -> Result<String> {
    match directive.split(' ').collect::<Vec<_>>().as_slice() {
        ["settings", path] => settings::render(tree, &read_sources(tree, &[path])?),
        ["metrics", paths @ ..] => metrics::render(&read_sources(tree, paths)?),
        ["fields", name, paths @ ..] => fields::render(&read_sources(tree, paths)?, name),
        _ => bail!("unknown generator: {directive}"),
    }
}

/// Concatenates the files at `paths`, without their inline tests. A path can be a directory.
fn read_sources(tree: &Tree, paths: &[&str]) -> Result<String> {
    let mut source = String::new();
    for path in paths {
        let in_directory = tree.files_under(path).map(|(_, text)| text);
        let texts: Vec<&str> = tree.contents(path).into_iter().chain(in_directory).collect();
        if texts.is_empty() {
            bail!("{path} does not exist");
        }
        for text in texts {
            source.push_str(text.split_once("\n#[cfg(test)]").map_or(text, |(code, _)| code));
        }
    }
    Ok(source)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn messages(config_path: &str, page: &str) -> Vec<String> {
        let tree = Tree::from_files(&[
            ("testing/tidy/src/references/settings.md.in", "Intro\n\n<!-- settings a.toml -->\n"),
            (config_path, "# A port.\n#port = 1\n"),
            ("docs/reference/settings.md", page),
        ]);
        check(&tree).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn reports_page_only_if_it_differs_from_its_source() {
        assert_eq!(messages("a.toml", "Intro\n\n- `port` (`1`): A port.\n"), [""; 0]);
        assert!(messages("a.toml", "Intro\n\n- `port` (`2`): A port.\n")[0].contains("is stale"));
    }

    #[test]
    fn reports_missing_source() {
        assert!(messages("b.toml", "")[0].contains("a.toml does not exist"));
    }
}
