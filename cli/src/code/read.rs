//! Reads files of resources: YAML or JSON, with one resource or several.

use anyhow::{Context, Result, bail};
use serde_json::{Map, Value};
use serde_saphyr::Spanned;
use std::io::Read;
use std::path::{Path, PathBuf};

const KINDS: [&str; 3] = ["yaml", "yml", "json"];
/// The most files that it reads.
const FILES: usize = 20_000;
/// The largest file, in bytes.
const BYTES: u64 = 32 * 1024 * 1024;
/// The most keys and values of a file. Monitors with schemas exceed the parser's default.
const NODES: usize = 4_000_000;
/// The most documents of a file.
const DOCUMENTS: usize = 100_000;
/// The most nested lists and objects.
const DEPTH: usize = 128;

/// A resource, with its place in the files.
#[derive(Debug)]
pub(super) struct Resource {
    /// `file:line`.
    pub(super) place: String,
    pub(super) fields: Value,
}

/// Reads every resource in these files and folders, sorted by file name.
pub(super) fn all(paths: &[PathBuf]) -> Result<Vec<Resource>> {
    let mut files = Vec::new();
    for path in paths {
        find(path, &mut files)?;
    }
    let mut resources = Vec::new();
    for file in files {
        resources.extend(read(&file)?);
    }
    Ok(resources)
}

fn find(path: &Path, files: &mut Vec<PathBuf>) -> Result<()> {
    if !path.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }
    let open = || format!("reading {}", path.display());
    let mut entries = Vec::new();
    for entry in std::fs::read_dir(path).with_context(open)? {
        entries.push(entry.with_context(open)?.path());
    }
    entries.sort();
    for entry in entries {
        let name = entry.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let kind = entry.extension().unwrap_or_default().to_string_lossy().to_lowercase();
        if !name.starts_with('.') && (entry.is_dir() || KINDS.contains(&kind.as_str())) {
            find(&entry, files)?;
        }
        if files.len() > FILES {
            bail!("{} has more than {FILES} files", path.display());
        }
    }
    Ok(())
}

fn read(path: &Path) -> Result<Vec<Resource>> {
    let name = path.display().to_string();
    let text = if name == "-" {
        let mut text = String::new();
        std::io::stdin().take(BYTES).read_to_string(&mut text).context("reading standard input")?;
        text
    } else {
        if std::fs::metadata(path).with_context(|| format!("reading {name}"))?.len() > BYTES {
            bail!("{name} is longer than {BYTES} bytes");
        }
        let bytes = std::fs::read(path).with_context(|| format!("reading {name}"))?;
        String::from_utf8(bytes).map_err(|_| anyhow::anyhow!("{name} must be UTF-8"))?
    };
    let text = text.strip_prefix('\u{feff}').unwrap_or(&text);
    // YAML 1.1 reads the country code `no` as false.
    let options = serde_saphyr::options! {
        strict_booleans: true,
        budget: serde_saphyr::budget! {
            max_nodes: NODES,
            max_events: 2 * NODES,
            max_documents: DOCUMENTS,
            max_depth: DEPTH,
        },
    };
    let documents: Vec<Spanned<Value>> = serde_saphyr::from_multiple_with_options(text, options)
        .map_err(|error| anyhow::anyhow!("{name}: {error}"))?;
    let mut resources = Vec::new();
    for Spanned { value, referenced, .. } in documents {
        let place = format!("{name}:{}", referenced.line());
        // A document can be a list of resources.
        let each = match value {
            Value::Null => continue,
            Value::Array(items) => items,
            one => vec![one],
        };
        for fields in each {
            if !fields.is_object() {
                bail!("{place}: a resource must have fields and values, such as `kind: Monitor`");
            }
            let fields = expanded(fields, &place, &|name| std::env::var(name).ok())?;
            resources.push(Resource { place: place.clone(), fields });
        }
    }
    Ok(resources)
}

/// Replaces `${NAME}` by the environment variable, and `$${` by `${`.
fn expanded(value: Value, place: &str, known: &dyn Fn(&str) -> Option<String>) -> Result<Value> {
    Ok(match value {
        Value::String(text) => Value::String(expand(&text, place, known)?),
        Value::Array(items) => Value::Array(
            items.into_iter().map(|one| expanded(one, place, known)).collect::<Result<_>>()?,
        ),
        Value::Object(fields) => {
            let mut next = Map::new();
            for (name, value) in fields {
                next.insert(name, expanded(value, place, known)?);
            }
            Value::Object(next)
        }
        other => other,
    })
}

fn expand(text: &str, place: &str, known: &dyn Fn(&str) -> Option<String>) -> Result<String> {
    let (mut done, mut rest) = (String::new(), text);
    while let Some(at) = rest.find("${") {
        if rest[..at].ends_with('$') {
            done.push_str(&rest[..at - 1]);
            done.push_str("${");
            rest = &rest[at + 2..];
            continue;
        }
        let Some(end) = rest[at..].find('}') else {
            bail!("{place}: `${{` has no `}}` after it; write `$${{` for a plain `${{`");
        };
        let name = &rest[at + 2..at + end];
        let value = known(name)
            .with_context(|| format!("{place}: the environment has no variable {name}"))?;
        done.push_str(&rest[..at]);
        done.push_str(&value);
        rest = &rest[at + end + 1..];
    }
    done.push_str(rest);
    Ok(done)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn variables_are_put_in_and_missing_ones_named() {
        let known = |name: &str| (name == "TOKEN").then(|| "a${B}".to_owned());
        let value =
            json!({ "http": { "auth": { "bearer": "x-${TOKEN}!" } }, "body": ["$${id}", 5] });
        let expected =
            json!({ "http": { "auth": { "bearer": "x-a${B}!" } }, "body": ["${id}", 5] });
        assert_eq!(expanded(value, "a.yaml:1", &known).expect("expanded"), expected);
        let error = expand("${OTHER}", "a.yaml:3", &known).expect_err("missing").to_string();
        assert_eq!(error, "a.yaml:3: the environment has no variable OTHER");
        assert!(expand("${OTHER", "a.yaml:3", &known).is_err());
    }

    #[test]
    fn a_file_may_hold_thousands_of_documents() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, "---\nkind: Monitor\n".repeat(2_000)).expect("written");
        assert_eq!(read(file.path()).expect("read").len(), 2_000);
    }

    #[test]
    fn files_may_hold_several_resources_in_either_form() {
        let folder = tempfile::tempdir().expect("a folder");
        let write = |name: &str, text: &str| {
            std::fs::write(folder.path().join(name), text).expect("written")
        };
        write("a.yaml", "\u{feff}kind: Monitor\r\nname: a\r\n---\r\nkind: Monitor\r\nname: no\r\n");
        write("b.json", r#"[{"kind": "Route"}, {"kind": "Channel"}]"#);
        write("c.txt", "not: this");
        let found = all(&[folder.path().to_owned()]).expect("read");
        let names: Vec<_> =
            found.iter().map(|one| one.fields["kind"].as_str().unwrap_or("")).collect();
        assert_eq!(names, ["Monitor", "Monitor", "Route", "Channel"]);
        assert_eq!(found[1].fields["name"], "no", "YAML 1.2 knows no `no` for false");
        assert!(found[1].place.ends_with("a.yaml:4"), "{}", found[1].place);
    }
}
