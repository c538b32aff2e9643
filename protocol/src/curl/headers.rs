//! The headers of a command, and which of them a monitor can send.

use super::report;
use crate::monitor::MonitorSpec;
use crate::problem::shown;

/// Headers that tie a request to the browser's cached copy. The answer would be 304 or 412.
const CONDITIONS: [&str; 5] =
    ["if-match", "if-modified-since", "if-none-match", "if-range", "if-unmodified-since"];

#[derive(Debug, Default)]
pub(super) struct Headers {
    /// A value of `None` removes the header, also its default.
    given: Vec<(String, Option<String>)>,
    /// What other options imply. A given header wins.
    defaults: Vec<(&'static str, String)>,
}

impl Headers {
    /// Adds `Name: value`. `Name:` removes the header, and `Name;` sends it empty.
    pub(super) fn add_line(&mut self, line: &str) {
        // The colon of a pseudo-header such as `:path` belongs to its name.
        let colon = line.match_indices(':').map(|(at, _)| at).find(|at| *at > 0);
        match colon.map(|at| (line[..at].trim(), line[at + 1..].trim())) {
            Some((name, "")) => self.given.push((name.to_owned(), None)),
            Some((name, value)) => self.add(name, value),
            None => self.add(line.strip_suffix(';').unwrap_or_default(), ""),
        }
    }

    /// Joins repeated headers, because a monitor has each name once.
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

    /// Removes a given header, and returns its value.
    pub(super) fn take(&mut self, name: &str) -> Option<String> {
        let at = self.given.iter().position(|(known, _)| known.eq_ignore_ascii_case(name))?;
        self.given.remove(at).1
    }

    /// Gives the monitor each header that it can send, and reports the others.
    pub(super) fn add_to(mut self, monitor: &mut MonitorSpec, left_out: &mut Vec<String>) {
        // A check must only ask for encodings that it can decode.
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

/// Says why the monitor cannot send a header.
fn obstacle(monitor: &MonitorSpec, name: &str, value: &str) -> Option<String> {
    if CONDITIONS.contains(&name.to_ascii_lowercase().as_str()) {
        return Some("it makes the answer depend on a cached copy".to_owned());
    }
    let mut monitor = monitor.clone();
    monitor.http.headers.insert(name.to_owned(), value.to_owned());
    let problem = monitor.check().into_iter().find(|one| one.field.starts_with("http.headers."))?;
    Some(format!("it {}", problem.rule))
}
