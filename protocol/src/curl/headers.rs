//! Collects a command's headers, and filters out those that a monitor can't send.

use super::report;
use crate::monitor::MonitorSpec;
use crate::problem::shown;

/// Conditional request headers. They refer to the browser's cached copy, and would cause a 304 or
/// 412 response.
const CONDITIONS: [&str; 5] =
    ["if-match", "if-modified-since", "if-none-match", "if-range", "if-unmodified-since"];

#[derive(Debug, Default)]
pub(super) struct Headers {
    /// Headers set explicitly. A value of `None` suppresses the header, including any default.
    given: Vec<(String, Option<String>)>,
    /// Headers implied by other options. Explicit headers take precedence.
    defaults: Vec<(&'static str, String)>,
}

impl Headers {
    /// Adds a header given as `Name: value`. As in curl, `Name:` removes the header and `Name;`
    /// sends an empty value.
    pub(super) fn add_line(&mut self, line: &str) {
        // Skip a leading colon, which is part of the name of a pseudo-header such as `:path`.
        let colon = line.match_indices(':').map(|(at, _)| at).find(|at| *at > 0);
        match colon.map(|at| (line[..at].trim(), line[at + 1..].trim())) {
            Some((name, "")) => self.given.push((name.to_owned(), None)),
            Some((name, value)) => self.add(name, value),
            None => self.add(line.strip_suffix(';').unwrap_or_default(), ""),
        }
    }

    /// Adds a header. Repeated headers are joined, because a monitor stores one value per name.
    pub(super) fn add(&mut self, name: &str, value: &str) {
        let gap = if name.eq_ignore_ascii_case("cookie") { "; " } else { ", " };
        let same = self.given.iter_mut().find(|(known, _)| known.eq_ignore_ascii_case(name));
        match same {
            Some((_, Some(known))) => known.extend([gap, value]),
            Some((_, removed)) => *removed = Some(value.to_owned()),
            None => self.given.push((name.to_owned(), Some(value.to_owned()))),
        }
    }

    pub(super) fn set_default(&mut self, name: &'static str, value: &str) {
        self.defaults.retain(|(known, _)| *known != name);
        if !value.is_empty() {
            self.defaults.push((name, value.to_owned()));
        }
    }

    /// Removes an explicit header and returns its value.
    pub(super) fn take(&mut self, name: &str) -> Option<String> {
        let at = self.given.iter().position(|(known, _)| known.eq_ignore_ascii_case(name))?;
        self.given.remove(at).1
    }

    /// Adds the supported headers to `monitor`, and records the rest in `omitted`.
    pub(super) fn add_to(mut self, monitor: &mut MonitorSpec, left_out: &mut Vec<String>) {
        // Replace `Accept-Encoding` with `http.compression`, so that checks only request encodings
        // they can decode.
        let encodings = self.take("accept-encoding");
        monitor.http.compression |= encodings.is_some_and(|encodings| encodings != "identity");

        for (name, value) in self.defaults {
            if !self.given.iter().any(|(known, _)| known.eq_ignore_ascii_case(name)) {
                self.given.push((name.to_owned(), Some(value)));
            }
        }

        let bare = monitor.clone();
        for (name, value) in self.given {
            let Some(value) = value else { continue };
            match obstacle(&bare, &name, &value) {
                Some(why) => report(left_out, format!("the header `{}`: {why}", label(&name))),
                None => drop(monitor.http.headers.insert(name, value)),
            }
        }
    }
}

fn label(name: &str) -> String {
    name.strip_prefix(':').map_or_else(|| shown(name), |name| format!(":{}", shown(name)))
}

/// Returns the reason that `monitor` can't send this header, if any.
fn obstacle(monitor: &MonitorSpec, name: &str, value: &str) -> Option<String> {
    if CONDITIONS.contains(&name.to_ascii_lowercase().as_str()) {
        return Some("it makes the answer depend on a cached copy".to_owned());
    }
    let mut monitor = monitor.clone();
    monitor.http.headers.insert(name.to_owned(), value.to_owned());
    let problem = monitor.check().into_iter().find(|one| one.field.starts_with("http.headers."))?;
    Some(format!("it {}", problem.rule))
}
