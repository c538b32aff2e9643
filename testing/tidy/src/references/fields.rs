//! Lists the JSON fields of a Rust struct, with their doc comments.
//!
//! The fields of nested structs are included if the sources define them. A nested field without a
//! comment, such as `id`, is listed in braces after its parent. The sources must be formatted by
//! rustfmt.

use std::fmt::Write;

use anyhow::{Context, Result, ensure};

#[derive(Debug, Default)]
struct Field<'a> {
    /// The name in JSON.
    name: &'a str,
    rust_type: &'a str,
    comment: Vec<&'a str>,
    is_flattened: bool,
}

pub(super) fn render(source: &str, name: &str) -> Result<String> {
    let fields = parse_struct(source, name).with_context(|| format!("no struct {name}"))?;
    let mut list = String::new();
    write_rows(source, &fields, "", &mut list)?;
    Ok(list)
}

fn write_rows(source: &str, fields: &[Field<'_>], prefix: &str, list: &mut String) -> Result<()> {
    for field in fields {
        let mut type_names = field.rust_type.split(|ch: char| !ch.is_alphanumeric());
        let children = type_names.find_map(|name| parse_struct(source, name)).unwrap_or_default();
        if field.is_flattened {
            write_rows(source, &children, prefix, list)?;
            continue;
        }

        let is_list = field.rust_type.contains("Vec<") || field.rust_type.contains('[');
        let path = format!("{prefix}{}{}", field.name, if is_list { "[]" } else { "" });
        ensure!(!prefix.is_empty() || !field.comment.is_empty(), "`{path}` needs a doc comment");
        let (described, plain): (Vec<_>, Vec<_>) =
            children.into_iter().partition(|child| needs_row(source, child));
        let names: Vec<&str> = plain.iter().map(|child| child.name).collect();
        let braces =
            if names.is_empty() { String::new() } else { format!(" {{{}}}", names.join(", ")) };

        let description = resolve_constants(source, &field.comment.join(" "))?;
        ensure!(!description.is_empty() || braces.is_empty(), "`{path}` needs a doc comment");
        if !description.is_empty() {
            writeln!(list, "- `{path}{braces}`: {description}")?;
        }
        write_rows(source, &described, &format!("{path}."), list)?;
    }
    Ok(())
}

fn needs_row(source: &str, field: &Field<'_>) -> bool {
    let mut type_names = field.rust_type.split(|ch: char| !ch.is_alphanumeric());
    !field.comment.is_empty() || type_names.any(|name| parse_struct(source, name).is_some())
}

fn parse_struct<'a>(source: &'a str, name: &str) -> Option<Vec<Field<'a>>> {
    let headers = [format!("struct {name} {{"), format!("struct {name}<")];
    let mut lines = source.lines();
    lines.find(|line| headers.iter().any(|header| line.contains(header)))?;

    let mut fields = Vec::new();
    let mut field = Field::default();
    for line in lines.take_while(|line| *line != "}").map(str::trim) {
        if let Some(text) = line.strip_prefix("/// ") {
            field.comment.push(text);
        } else if let Some(options) = line.strip_prefix("#[serde(") {
            field.is_flattened |= options.contains("flatten");
            if let Some((_, rest)) = options.split_once("rename = \"") {
                field.name = rest.split('"').next()?;
            }
        } else if !line.starts_with(['/', '#'])
            && let Some((declaration, rust_type)) = line.split_once(": ")
        {
            if field.name.is_empty() {
                // Strip the `pub` and `r#` prefixes.
                field.name = declaration.rsplit([' ', '#']).next()?;
            }
            field.rust_type = rust_type;
            fields.push(std::mem::take(&mut field));
        }
    }
    Some(fields)
}

/// Replaces each rustdoc link, which must refer to a constant, with the constant's value.
fn resolve_constants(source: &str, comment: &str) -> Result<String> {
    let Some((before, rest)) = comment.split_once("[`") else { return Ok(comment.to_owned()) };
    let (link, after) = rest.split_once("`]").context("unclosed link")?;
    let name = link.rsplit("::").next().unwrap_or(link);
    let value = source
        .split_once(&format!("const {name}: "))
        .and_then(|(_, definition)| definition.split_once(';')?.0.split_once(" = "))
        .with_context(|| format!("`{link}` is not a constant in the listed sources"))?
        .1;
    Ok(format!("{before}{value}{}", resolve_constants(source, after)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = r#"
const MAX: usize = 30;
struct Body<'a> {
    /// Up to [`limits::MAX`]
    /// members.
    r#type: &'a [Member],
    #[serde(flatten)]
    late: Option<Late>,
}
pub struct Member {
    pub id: Uuid,
    /// The start.
    #[serde(rename = "since_ms")]
    pub since: Timestamp,
}
struct Late {
    /// The delay.
    by: i64,
}
"#;

    #[test]
    fn lists_nested_renamed_and_flattened_fields() {
        let list = render(SOURCE, "Body").unwrap();
        assert_eq!(
            list.lines().collect::<Vec<_>>(),
            [
                "- `type[] {id}`: Up to 30 members.",
                "- `type[].since_ms`: The start.",
                "- `by`: The delay."
            ]
        );
    }

    #[test]
    fn rejects_unknown_struct_and_top_level_field_without_comment() {
        assert_eq!(render(SOURCE, "Gone").unwrap_err().to_string(), "no struct Gone");
        assert_eq!(render(SOURCE, "Member").unwrap_err().to_string(), "`id` needs a doc comment");
    }
}
