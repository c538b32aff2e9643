//! Reads YAML and JSON files that each contain one or more resources.

use super::defaults::{self, Defaults, is_defaults};
use super::kind::Kind;
use super::{parse, source};
use crate::malformed::MalformedFileError;
use crate::print;
use anyhow::{Context, Result, bail};
use hyperverge_import::detect::{OWN_FORMAT, detect_contents};
use hyperverge_import::format_yaml_error;
use hyperverge_import::variables::{self, Environment, UnsetVariable};
use hyperverge_platform::text;
use serde_json::Value;
use std::collections::btree_map::{BTreeMap, Entry};
use std::io::Read;
use std::path::{Path, PathBuf};

const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];
/// Maximum number of files to read.
const MAX_FILES: usize = 20_000;
/// Maximum size of a resource file.
const MAX_FILE_BYTES: u64 = 32 * 1024 * 1024;
/// Maximum size of a byte order mark, which PowerShell writes even if a command has no output.
const MAX_BOM_BYTES: u64 = 3;

/// A resource and its source location.
#[derive(Debug)]
pub(crate) struct Resource {
    /// Where the resource is defined, as `file:line`.
    pub(crate) location: String,
    pub(crate) fields: Value,
}

/// Reads all resources in the given files and directories, ordered by file name.
pub(crate) fn load_resources(paths: &[PathBuf]) -> Result<Vec<Resource>> {
    load_with_environment(paths, &|name| std::env::var(name).ok())?
        .into_iter()
        .map(reject_unset_variables)
        .collect()
}

/// Resolves `new_resources` as if `apply` had read them from `dir`, and returns them along with the
/// secrets defined there.
pub(crate) fn resolve_in_dir(
    dir: Option<&Path>,
    new_resources: Vec<Resource>,
) -> Result<Vec<Resource>> {
    let environment: Environment<'_> = &|name| std::env::var(name).ok();
    let defaults = dir.map_or(Ok(Defaults::default()), |path| load_defaults(path, path))?;
    let existing_dirs = Vec::from_iter(dir.filter(|path| path.is_dir()).map(Path::to_owned));
    let mut resources = load_with_environment(&existing_dirs, environment)?;
    resources.retain(|(resource, unset_variables)| {
        Kind::from_resource(&resource.fields) == Some(Kind::Secret) && unset_variables.is_empty()
    });
    for resource in new_resources {
        resources.push(resolve_resource(resource, &defaults, environment)?);
    }
    resources.into_iter().map(reject_unset_variables).collect()
}

/// Fails if any file is empty. A failed command with redirected output leaves an empty file, and
/// `--prune` would then delete that file's resources.
pub(super) fn reject_empty_files(paths: &[PathBuf]) -> Result<()> {
    let mut files = Vec::new();
    paths.iter().try_for_each(|path| collect_files(path, &mut files, MAX_FILES))?;
    let is_empty = |file: &&PathBuf| {
        file.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.len() <= MAX_BOM_BYTES)
            && text::read_file(file).is_ok_and(|text| text.is_empty())
    };
    match files.iter().find(is_empty) {
        Some(file) => {
            let message = "is empty, so --prune would delete the resources that it used to define. Restore the file, or delete it if this is intended";
            bail!(MalformedFileError::new(file.display().to_string(), message))
        }
        None => Ok(()),
    }
}

fn reject_unset_variables(
    (resource, unset_variables): (Resource, Vec<UnsetVariable>),
) -> Result<Resource> {
    match unset_variables.first() {
        Some(UnsetVariable { variable, .. }) => {
            bail!("{}: environment variable {variable} is not set", resource.location)
        }
        None => Ok(resource),
    }
}

fn resolve_resource(
    Resource { location, mut fields }: Resource,
    defaults: &Defaults,
    environment: Environment<'_>,
) -> Result<(Resource, Vec<UnsetVariable>)> {
    defaults.apply_to(&mut fields);
    let unset_variables = variables::expand(&mut fields, environment)
        .map_err(|error| MalformedFileError::new(&location, error))?;
    if let Some(kind) = Kind::from_resource(&fields) {
        fields["kind"] = kind.name().into();
    }
    Ok((Resource { location, fields }, unset_variables))
}

/// Reads all resources, allowing unset variables. Empty variables count as unset, because CI leaves
/// secrets empty in pull requests.
pub(super) fn load_allowing_unset(
    paths: &[PathBuf],
) -> Result<Vec<(Resource, Vec<UnsetVariable>)>> {
    load_with_environment(paths, &|name| std::env::var(name).ok().filter(|value| !value.is_empty()))
}

pub(super) fn load_with_environment(
    paths: &[PathBuf],
    environment: Environment<'_>,
) -> Result<Vec<(Resource, Vec<UnsetVariable>)>> {
    let mut resources = Vec::new();
    let mut defaults_by_dir = BTreeMap::new();
    let mut file_count = 0;
    for path in paths {
        let mut files = Vec::new();
        collect_files(path, &mut files, MAX_FILES.saturating_sub(file_count))?;
        file_count += files.len();
        for file in files {
            let entries = read_file(&file)?;
            let dir = if file == Path::new("-") { None } else { file.parent() };
            let defaults = match defaults_by_dir.entry(dir.map(Path::to_owned)) {
                Entry::Occupied(occupied) => occupied.into_mut(),
                Entry::Vacant(vacant) => vacant.insert(
                    dir.map_or(Ok(Defaults::default()), |parent| load_defaults(parent, path))?,
                ),
            };

            for Resource { location, fields } in entries {
                if is_defaults(&fields) {
                    if defaults::FILE_NAMES.iter().any(|name| file.ends_with(name)) {
                        continue;
                    }
                    let message =
                        format!("defaults must be in a file named {}", defaults::FILE_NAMES[0]);
                    bail!(MalformedFileError::new(location, message));
                }
                resources.push(resolve_resource(
                    Resource { location, fields },
                    defaults,
                    environment,
                )?);
            }
        }
    }
    Ok(resources)
}

/// A resource that a file already defines.
pub(crate) struct Definition {
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    pub(crate) fields: Value,
}

/// Finds the resources of one kind under `dir`. Unreadable files are skipped, and are reported by
/// `apply`.
pub(crate) fn find_definitions(dir: &Path, kind: Kind) -> impl Iterator<Item = Definition> {
    let files = if dir.is_dir() { list_files(dir) } else { Vec::new() };
    files.into_iter().flat_map(move |path| {
        let resources = read_file(&path).unwrap_or_default().into_iter();
        resources
            .filter(move |resource| Kind::from_resource(&resource.fields) == Some(kind))
            .filter_map(move |Resource { fields, .. }| {
                let name = fields["name"].as_str()?.to_owned();
                Some(Definition { name, path: path.clone(), fields })
            })
    })
}

/// Returns the resource files at `path`, up to the first directory that can't be read.
pub(super) fn list_files(path: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    collect_files(path, &mut files, MAX_FILES).ok();
    files
}

fn collect_files(path: &Path, files: &mut Vec<PathBuf>, max_files: usize) -> Result<()> {
    if !path.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }

    let context = || format!("could not read {}", path.display());
    let mut entries = Vec::new();
    for entry in std::fs::read_dir(path).with_context(context)? {
        entries.push(entry.with_context(context)?.path());
    }
    entries.sort();

    for entry in entries {
        let name = entry.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let extension = entry.extension().unwrap_or_default().to_string_lossy().to_lowercase();
        let is_ignored = name.starts_with('.') || name.ends_with(".schema.json");
        if !is_ignored && (entry.is_dir() || EXTENSIONS.contains(&extension.as_str())) {
            collect_files(&entry, files, max_files)?;
        }
        if files.len() > max_files {
            bail!("{} has more than {MAX_FILES} files", path.display());
        }
    }
    Ok(())
}

/// Merges the defaults of `dir`, which was found through `input_path`, and its ancestors. The
/// search stops at the repository root, falling back to the working directory and then to
/// `input_path`.
fn load_defaults(dir: &Path, input_path: &Path) -> Result<Defaults> {
    let base = if input_path.is_dir() { input_path } else { dir };
    let absolute_base =
        Path::new(".").join(base).canonicalize().unwrap_or_else(|_| base.to_owned());
    let cwd = Path::new(".").canonicalize().ok().filter(|cwd| absolute_base.starts_with(cwd));
    let search_root =
        source::repository_root(&absolute_base).or(cwd).unwrap_or_else(|| absolute_base.clone());
    let dir = absolute_base.join(dir.strip_prefix(base).unwrap_or(Path::new("")));
    let ancestors: Vec<&Path> =
        dir.ancestors().take_while(|ancestor| ancestor.starts_with(&search_root)).collect();
    let files =
        ancestors.iter().rev().flat_map(|dir| defaults::FILE_NAMES.map(|name| dir.join(name)));

    let mut merged_defaults = Defaults::default();
    for file in files.filter(|file| file.is_file()) {
        for entry in read_file(&file)?.into_iter().filter(|entry| is_defaults(&entry.fields)) {
            merged_defaults
                .add(&entry.fields)
                .map_err(|error| MalformedFileError::new(&entry.location, error))?;
        }
    }
    Ok(merged_defaults)
}

/// Reads a file's resources and defaults, without expanding variables or applying defaults.
fn read_file(path: &Path) -> Result<Vec<Resource>> {
    let name = path.display().to_string();
    let mut bytes = Vec::new();
    let bytes_read = match name.as_str() {
        "-" => std::io::stdin().take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes),
        _ => std::fs::File::open(path)
            .and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)),
    };
    if bytes_read.with_context(|| format!("could not read {name}"))? as u64 > MAX_FILE_BYTES {
        bail!(MalformedFileError::new(name, format!("must be at most {MAX_FILE_BYTES} bytes")));
    }

    let text = text::decode(&bytes).map_err(|error| MalformedFileError::new(&name, error))?;
    let to_resource = |(line, fields): (u64, Value)| {
        let location = format!("{name}:{line}");
        if !fields.is_object() {
            let message = "a resource must be a mapping with fields such as `kind: Monitor`";
            bail!(MalformedFileError::new(location, message));
        }
        Ok(Resource { location, fields })
    };

    let entries = parse::parse_entries(&text).map_err(|error| {
        let line =
            error.location().map(|position| format!(":{}", position.line())).unwrap_or_default();
        MalformedFileError::new(format!("{name}{line}"), format_yaml_error(&error))
    })?;
    let is_resource =
        |(_, fields): &(u64, Value)| fields.get("kind").or(fields.get("target")).is_some();
    if !entries.iter().any(is_resource)
        && !matches!(detect_contents([&bytes[..]]), OWN_FORMAT | "urls")
    {
        print::stderr_line(&format!("To convert {name}, run `hyperverge import {name}`."));
    }
    entries.into_iter().map(to_resource).collect()
}
