//! The output of an import: valid, uniquely named resources, and a report of anything that was
//! omitted.

use super::channel::Channel;
use super::draft::Draft;
use super::loose::{self, IsNeutral};
use super::resource::{self, StatusPage};
use super::valid;
use crate::name::UniqueNames;
pub(super) use crate::name::slug;
use hyperverge_protocol::limits::MAX_TITLE_CHARS;
use hyperverge_protocol::redaction::excerpt;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub struct Imported {
    pub(super) monitors: Vec<Draft>,
    pub(super) pages: Vec<StatusPage>,
    pub(super) channels: Vec<Channel>,
    /// Items that could not be converted, as `(monitor or section name, description)` pairs.
    pub left_out: Vec<(String, String)>,
    /// Items that were converted but should be reviewed, as
    /// `(monitor or section name, description)` pairs.
    pub warnings: Vec<(String, String)>,
    names: UniqueNames,
    channel_names: UniqueNames,
    /// Notes that have already been reported, used to avoid duplicates.
    notes: BTreeSet<&'static str>,
    /// Remaining size budget for monitors and report entries. Only set for uploads.
    room: Option<usize>,
}

impl Imported {
    pub(super) fn with_room(bytes: usize) -> Self {
        Self { room: Some(bytes), ..Self::default() }
    }

    /// Returns `true` if the size limit has been reached and output was dropped.
    pub(super) fn is_full(&self) -> bool {
        self.room == Some(0)
    }

    fn takes(&mut self, bytes: impl FnOnce() -> usize) -> bool {
        self.room = self.room.map(|room| room.saturating_sub(bytes()));
        !self.is_full()
    }

    pub fn has_monitors(&self) -> bool {
        !self.monitors.is_empty()
    }

    /// Iterates over all imported resources, each paired with its output file name.
    pub fn resources(&self) -> impl Iterator<Item = (String, Value)> {
        let monitors = self.monitors.iter().map(|one| (one.spec.name.clone(), resource::of(one)));
        let pages = self.pages.iter();
        let pages =
            pages.map(|page| (format!("status-page-{}", page.name), resource::of_page(page)));
        let channels = self.channels.iter();
        let channels =
            channels.map(|one| (format!("channel-{}", one.name), resource::of_channel(one)));
        monitors.chain(pages).chain(channels)
    }

    /// Returns a human-readable count of the imported and omitted items.
    pub fn summary(&self) -> String {
        let count = |number: usize, one: &str| match number {
            1 => format!("1 {one}"),
            _ => format!("{number} {one}s"),
        };
        let mut converted = count(self.monitors.len(), "monitor");
        for (number, what) in [(self.pages.len(), "status page"), (self.channels.len(), "channel")]
        {
            if number > 0 {
                converted += &format!(" and {}", count(number, what));
            }
        }
        format!("{converted} imported, {} not imported", count(self.left_out.len(), "item"))
    }

    pub(super) fn leave_out(&mut self, whose: &str, what: impl Into<String>) {
        let what: String = what.into();
        if self.takes(|| whose.len() + what.len()) {
            self.left_out.push((whose.to_owned(), what));
        }
    }

    pub(super) fn warn(&mut self, whose: &str, what: impl Into<String>) {
        let what: String = what.into();
        if self.takes(|| whose.len() + what.len()) {
            self.warnings.push((whose.to_owned(), what));
        }
    }

    /// Deserialises a section of a file, recording any parse error or unused keys as omissions.
    pub(super) fn read<T: DeserializeOwned>(
        &mut self,
        whose: &str,
        section: &Value,
        is_neutral: IsNeutral,
    ) -> Option<T> {
        let (read, report) = match loose::read(section, is_neutral) {
            Ok((read, left_over)) => (Some(read), left_over),
            Err(why) => (None, vec![why]),
        };
        report.into_iter().for_each(|what| self.leave_out(whose, what));
        read
    }

    /// Deserialises an entry, converts it to a monitor, and adds it with [`Self::add_monitor`].
    pub(super) fn add_entry<T: DeserializeOwned>(
        &mut self,
        title: &str,
        entry: &Value,
        is_neutral: IsNeutral,
        convert: impl FnOnce(T) -> Result<Draft, String>,
    ) -> Option<String> {
        let draft = loose::read(entry, is_neutral).and_then(|(entry, left_over)| {
            let mut draft = convert(entry)?;
            draft.left_out.extend(left_over);
            draft.spec.title = free_title(title);
            Ok(draft)
        });
        self.add(title, draft)
    }

    /// Adds a monitor, or records why it can't be imported. Returns the assigned name, which has a
    /// numeric suffix if needed to make it unique.
    pub(super) fn add(&mut self, title: &str, draft: Result<Draft, String>) -> Option<String> {
        self.add_as(title, title, draft)
    }

    /// Like [`Self::add_monitor`], but derives the monitor's name from `name` and only uses `title`
    /// in the report.
    pub(super) fn add_as(
        &mut self,
        name: &str,
        title: &str,
        draft: Result<Draft, String>,
    ) -> Option<String> {
        if self.is_full() {
            return None;
        }

        let draft = draft.and_then(|mut draft| valid::make(&mut draft).map(|()| draft));
        let mut draft = draft.map_err(|why| self.leave_out(title, why)).ok()?;
        draft.left_out.drain(..).for_each(|what| self.leave_out(title, what));
        if !self.takes(|| json!([draft.spec, draft.schema]).to_string().len()) {
            return None;
        }

        draft.warnings.drain(..).for_each(|what| self.warn(title, what));
        title.clone_into(&mut draft.origin);
        for note in &draft.notes {
            if self.notes.insert(note) {
                self.leave_out(title, format!("{note}. This holds for all such monitors"));
            }
        }

        let name = self.names.add(&slug(name), '-');
        draft.spec.name.clone_from(&name);
        self.monitors.push(draft);
        Some(name)
    }

    /// Adds a channel and returns its assigned name, or records why it can't be imported.
    pub(super) fn add_channel(
        &mut self,
        name: &str,
        title: &str,
        channel: Result<Channel, String>,
    ) -> Option<String> {
        let channel = channel.and_then(|channel| channel.check().map(|()| channel));
        let mut channel = channel.map_err(|why| self.leave_out(title, why)).ok()?;
        let name = self.channel_names.add(&slug(name), '-');
        channel.name.clone_from(&name);
        self.channels.push(channel);
        Some(name)
    }
}

/// Returns the monitor's original name for use as its title, unless the slug is identical.
pub(super) fn free_title(text: &str) -> Option<String> {
    let line = excerpt(text.trim(), MAX_TITLE_CHARS - 1);
    (!line.is_empty() && line != slug(text)).then_some(line)
}

/// Returns the string at `key`, or `fallback`. This can identify an entry even if the rest of it
/// fails to parse.
pub(super) fn title(entry: &Value, key: &str, fallback: &str) -> String {
    loose::plain::<Option<String>>(&entry[key]).flatten().unwrap_or_else(|| fallback.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::monitor::Kind;

    #[test]
    fn two_monitors_of_one_name_get_names_of_their_own() {
        let mut imported = Imported::default();
        for name in ["my-shop", "my-shop-2", "my-shop-3"] {
            let draft = Draft::new(Kind::Http, "https://a.example");
            assert_eq!(imported.add("My Shop!", Ok(draft)).as_deref(), Some(name));
        }
    }
}
