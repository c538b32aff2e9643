//! Reads YAML and JSON files that each contain one or more resources.

use super::defaults::{self, Defaults, is_defaults};
use super::kind::Kind;
use super::{parse, source};
use crate::malformed::Malformed;
use anyhow::{Context, Result, bail};
use hyperverge_import::variables::{self, Environment, UnsetVariable};
use hyperverge_import::format_yaml_error;
use serde_json::Value;
use std::collections::btree_map::{BTreeMap, Entry};
use std::io::Read;
use std::path::{Path, PathBuf};

const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];
/// Maximum number of files to read.
const FILES: usize = 20_000;
/// Maximum size of a resource file.
const BYTES: u64 = 32 * 1024 * 1024;

/// A resource and its source location.
#[derive(Debug)]
pub(crate) struct Resource {
    /// Where the resource is defined, as `file:line`.
    pub(crate) place: String,
    pub(crate) fields: Value,
}

/// Reads all resources in the given files and directories, ordered by file name.
pub(crate) fn all(paths: &[PathBuf]) -> Result<Vec<Resource>> {
    in_environment(paths, &|name| std::env::var(name).ok())?.into_iter().map(complete).collect()
}

/// Resolves `new_resources` as if `apply` had read them from `dir`, and returns them along with the
/// secrets defined there.
pub(crate) fn as_in_folder(folder: Option<&Path>, new: Vec<Resource>) -> Result<Vec<Resource>> {
    let environment: Environment<'_> = &|name| std::env::var(name).ok();
    let defaults = folder.map_or(Ok(Defaults::default()), |it| defaults_of(it, it))?;
    let present = Vec::from_iter(folder.filter(|it| it.is_dir()).map(Path::to_owned));
    let mut all = in_environment(&present, environment)?;
    all.retain(|(one, unset)| Kind::of(&one.fields) == Some(Kind::Secret) && unset.is_empty());
    for resource in new {
        all.push(expanded(resource, &defaults, environment)?);
    }
    all.into_iter().map(complete).collect()
}

/// Fails if any file is empty. A failed command with redirected output leaves an empty file, and
/// `--prune` would then delete that file's resources.
pub(super) fn refuse_empty(paths: &[PathBuf]) -> Result<()> {
    let mut files = Vec::new();
    paths.iter().try_for_each(|path| find(path, &mut files, FILES))?;
    let is_empty = |file: &&PathBuf| file.metadata().is_ok_and(|it| it.is_file() && it.len() == 0);
    match files.iter().find(is_empty) {
        Some(file) => {
            let rule = "is empty, as after a command that failed, and --prune would delete what it had. Write it again, or delete it";
            bail!(Malformed::new(file.display().to_string(), rule))
        }
        None => Ok(()),
    }
}

fn complete((resource, unset): (Resource, Vec<UnsetVariable>)) -> Result<Resource> {
    match unset.first() {
        Some(UnsetVariable { variable, .. }) => {
            bail!("{}: the environment has no variable {variable}", resource.place)
        }
        None => Ok(resource),
    }
}

fn expanded(
    Resource { place, mut fields }: Resource,
    defaults: &Defaults,
    environment: Environment<'_>,
) -> Result<(Resource, Vec<UnsetVariable>)> {
    defaults.give_to(&mut fields);
    let unset =
        variables::expand(&mut fields, environment).map_err(|why| Malformed::new(&place, why))?;
    if let Some(kind) = Kind::of(&fields) {
        fields["kind"] = kind.name().into();
    }
    Ok((Resource { place, fields }, unset))
}

/// Reads all resources, allowing unset variables. Empty variables count as unset, because CI leaves
/// secrets empty in pull requests.
pub(super) fn with_unset(paths: &[PathBuf]) -> Result<Vec<(Resource, Vec<UnsetVariable>)>> {
    in_environment(paths, &|name| std::env::var(name).ok().filter(|value| !value.is_empty()))
}

pub(super) fn in_environment(
    paths: &[PathBuf],
    environment: Environment<'_>,
) -> Result<Vec<(Resource, Vec<UnsetVariable>)>> {
    let (mut resources, mut folders) = (Vec::new(), BTreeMap::new());
    let mut count = 0;
    for path in paths {
        let mut files = Vec::new();
        find(path, &mut files, FILES.saturating_sub(count))?;
        count += files.len();
        for file in files {
            let entries = entries(&file)?;
            let folder = if file == Path::new("-") { None } else { file.parent() };
            let defaults = match folders.entry(folder.map(Path::to_owned)) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    new.insert(folder.map_or(Ok(Defaults::default()), |it| defaults_of(it, path))?)
                }
            };

            for Resource { place, fields } in entries {
                if is_defaults(&fields) {
                    if defaults::FILES.iter().any(|name| file.ends_with(name)) {
                        continue;
                    }
                    let rule = format!("defaults must be in a file named {}", defaults::FILES[0]);
                    bail!(Malformed::new(place, rule));
                }
                resources.push(expanded(Resource { place, fields }, defaults, environment)?);
            }
        }
    }
    Ok(resources)
}

fn find(path: &Path, files: &mut Vec<PathBuf>, most: usize) -> Result<()> {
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
        let is_left_out = name.starts_with('.') || name.ends_with(".schema.json");
        if !is_left_out && (entry.is_dir() || EXTENSIONS.contains(&kind.as_str())) {
            find(&entry, files, most)?;
        }
        if files.len() > most {
            bail!("{} has more than {FILES} files", path.display());
        }
    }
    Ok(())
}

/// Merges the defaults of `dir`, which was found through `input_path`, and its ancestors. The
/// search stops at the repository root, falling back to the working directory and then to
/// `input_path`.
fn defaults_of(folder: &Path, given: &Path) -> Result<Defaults> {
    let base = if given.is_dir() { given } else { folder };
    let whole = Path::new(".").join(base).canonicalize().unwrap_or_else(|_| base.to_owned());
    let working = std::env::current_dir().ok().filter(|working| whole.starts_with(working));
    let top = source::repository(&whole).or(working).unwrap_or_else(|| whole.clone());
    let folder = whole.join(folder.strip_prefix(base).unwrap_or(Path::new("")));
    let above: Vec<&Path> = folder.ancestors().take_while(|one| one.starts_with(&top)).collect();
    let files = above.iter().rev().flat_map(|folder| defaults::FILES.map(|name| folder.join(name)));

    let mut found = Defaults::default();
    for file in files.filter(|file| file.is_file()) {
        for entry in entries(&file)?.into_iter().filter(|entry| is_defaults(&entry.fields)) {
            found.add(&entry.fields).map_err(|why| Malformed::new(&entry.place, why))?;
        }
    }
    Ok(found)
}

/// Reads a file's resources and defaults, without expanding variables or applying defaults.
fn entries(path: &Path) -> Result<Vec<Resource>> {
    let (name, mut bytes) = (path.display().to_string(), Vec::new());
    let read = match name.as_str() {
        "-" => std::io::stdin().take(BYTES + 1).read_to_end(&mut bytes),
        _ => std::fs::File::open(path).and_then(|it| it.take(BYTES + 1).read_to_end(&mut bytes)),
    };
    if read.with_context(|| format!("reading {name}"))? as u64 > BYTES {
        bail!(Malformed::new(name, format!("must be at most {BYTES} bytes")));
    }

    let text = String::from_utf8(bytes).map_err(|_| Malformed::new(&name, "must be UTF-8"))?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(&text);
    let entry = |(line, fields): (u64, Value)| {
        let place = format!("{name}:{line}");
        if !fields.is_object() {
            let rule = "a resource must have fields and values, such as `kind: Monitor`";
            bail!(Malformed::new(place, rule));
        }
        Ok(Resource { place, fields })
    };

    let entries = parse::entries(text).map_err(|error| {
        let line = error.location().map(|at| format!(":{}", at.line())).unwrap_or_default();
        Malformed::new(format!("{name}{line}"), format_yaml_error(&error))
    })?;
    entries.into_iter().map(entry).collect()
}
