//! The output of an import: valid, uniquely named resources, and a report of anything that was
//! omitted.

use super::channel::Channel;
use super::draft::Draft;
use super::lenient::{self, IgnoreKeyFn};
use super::postman::WriteApproval;
use super::report::{Effect, Finding};
use super::resource::{self, PackedMonitor, StatusPage};
use super::sanitize;
use crate::name::UniqueNames;
pub(super) use crate::name::slugify;
use crate::name::slugify_address;
use hyperverge_control_core::secrets::redact_target;
use hyperverge_protocol::limits::MAX_TITLE_CHARS;
use hyperverge_protocol::redaction::excerpt;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub struct ImportOutput {
    pub(super) monitors: Vec<PackedMonitor>,
    /// The origins and token URLs that the monitors send requests to.
    pub(super) destinations: BTreeSet<String>,
    pub(super) pages: Vec<StatusPage>,
    pub(super) channels: Vec<Channel>,
    pub findings: Vec<Finding>,
    /// The allowed Postman writes, to be saved for the next import.
    pub approved_writes: Vec<WriteApproval>,
    /// The headers and query parameters that the source declares as API keys.
    pub key_names: BTreeSet<String>,
    /// The values of variables such as `apiToken`, which may be used in any part of a request.
    pub credential_values: BTreeSet<String>,
    /// The number of entries that were left out entirely.
    skipped_count: usize,
    monitor_names: UniqueNames,
    channel_names: UniqueNames,
    /// Notes that have already been reported, used to avoid duplicates.
    reported_notes: BTreeSet<&'static str>,
    /// Remaining size budget for monitors and report entries. Only set for uploads.
    remaining_bytes: Option<usize>,
}

impl ImportOutput {
    pub(super) fn with_size_limit(bytes: usize) -> Self {
        Self { remaining_bytes: Some(bytes), ..Self::default() }
    }

    /// Returns `true` if the size limit has been reached and output was dropped.
    pub(super) fn is_full(&self) -> bool {
        self.remaining_bytes == Some(0)
    }

    fn try_reserve(&mut self, bytes: impl FnOnce() -> usize) -> bool {
        self.remaining_bytes =
            self.remaining_bytes.map(|remaining| remaining.saturating_sub(bytes()));
        !self.is_full()
    }

    pub fn has_monitors(&self) -> bool {
        !self.monitors.is_empty()
    }

    /// Iterates over all imported resources, each paired with its output file name.
    pub fn resources(&self) -> impl Iterator<Item = (String, Value)> {
        let monitors =
            self.monitors.iter().map(|monitor| (monitor.name.clone(), monitor.resource()));
        monitors.chain(self.pages_and_channels())
    }

    /// Like [`Self::resources`], but without the monitors.
    pub fn pages_and_channels(&self) -> impl Iterator<Item = (String, Value)> {
        let pages = self.pages.iter();
        let pages =
            pages.map(|page| (format!("status-page-{}", page.name), resource::from_page(page)));
        let channels = self.channels.iter();
        let channels = channels
            .map(|channel| (format!("channel-{}", channel.name), resource::from_channel(channel)));
        pages.chain(channels)
    }

    /// Returns a human-readable count of the imported resources and skipped entries. The caller
    /// counts the paused monitors, because a trial or an edited file can change their number.
    pub fn summary(&self, paused_count: usize) -> String {
        let pluralize = |number: usize, noun: &str| match number {
            1 => format!("1 {noun}"),
            _ => format!("{number} {noun}s"),
        };
        let mut counts_text = pluralize(self.monitors.len(), "monitor");
        if paused_count > 0 {
            counts_text += &format!(" ({paused_count} paused)");
        }
        for (number, noun) in [(self.pages.len(), "status page"), (self.channels.len(), "channel")]
        {
            if number > 0 {
                counts_text += &format!(" and {}", pluralize(number, noun));
            }
        }
        format!("{counts_text} imported, {} skipped", self.skipped_count)
    }

    /// Returns the names of the source's entries that became monitors.
    pub fn imported_entries(&self) -> BTreeSet<&str> {
        self.monitors.iter().map(|monitor| monitor.origin.as_str()).collect()
    }

    /// Returns the entry name and message of each item that could not be converted.
    pub fn omissions(&self) -> Vec<(String, String)> {
        self.messages(&[Effect::Omitted, Effect::Paused, Effect::MissingValue])
    }

    /// Returns the entry name and message of each item that was converted but should be reviewed.
    pub fn warnings(&self) -> Vec<(String, String)> {
        self.messages(&[Effect::Warning, Effect::BlockedWrite, Effect::AllowedWrite])
    }

    fn messages(&self, effects: &[Effect]) -> Vec<(String, String)> {
        let findings = self.findings.iter().filter(|finding| effects.contains(&finding.effect));
        findings.map(|finding| (finding.entry.clone(), finding.message())).collect()
    }

    pub(super) fn report(&mut self, finding: Finding) {
        if self.try_reserve(|| finding.entry.len() + finding.message().len()) {
            self.findings.push(finding);
        }
    }

    pub(super) fn add_omission(&mut self, entry_name: &str, description: impl Into<String>) {
        self.report(Finding::new(Effect::Omitted, entry_name, description));
    }

    /// Reports an entry that is left out entirely.
    pub(super) fn skip(&mut self, entry_name: &str, reason: impl Into<String>) {
        self.skipped_count += 1;
        self.add_omission(entry_name, reason);
    }

    pub(super) fn warn(&mut self, entry_name: &str, message: impl Into<String>) {
        self.report(Finding::new(Effect::Warning, entry_name, message));
    }

    /// Deserialises a section of a file, adding any parse error or unused keys to the import
    /// report.
    pub(super) fn parse_section<T: DeserializeOwned>(
        &mut self,
        entry_name: &str,
        section: &Value,
        is_ignorable: IgnoreKeyFn,
    ) -> Option<T> {
        let (parsed, omissions) = match lenient::deserialize(section, is_ignorable) {
            Ok((parsed, unread)) => {
                (Some(parsed), unread.iter().map(ToString::to_string).collect())
            }
            Err(error) => (None, vec![error]),
        };
        omissions.into_iter().for_each(|omission| self.add_omission(entry_name, omission));
        parsed
    }

    /// Deserialises an entry, converts it to a monitor, and adds it with [`Self::add_monitor`].
    pub(super) fn add_entry<T: DeserializeOwned>(
        &mut self,
        title: &str,
        entry: &Value,
        is_ignorable: IgnoreKeyFn,
        convert: impl FnOnce(T) -> Result<Draft, String>,
    ) -> Option<String> {
        let draft = lenient::deserialize(entry, is_ignorable).and_then(|(entry, unused_keys)| {
            let mut draft = convert(entry)?;
            draft.report_unread_fields(&unused_keys);
            draft.spec.title = display_title(title);
            Ok(draft)
        });
        self.add_monitor(title, draft)
    }

    /// Adds a monitor, or records why it can't be imported. Returns the assigned name, which has a
    /// numeric suffix if needed to make it unique.
    pub(super) fn add_monitor(
        &mut self,
        title: &str,
        draft: Result<Draft, String>,
    ) -> Option<String> {
        self.add_named_monitor(title, title, draft)
    }

    /// Like [`Self::add_monitor`], but derives the monitor's name from `name` and only uses `title`
    /// in the report.
    pub(super) fn add_named_monitor(
        &mut self,
        name: &str,
        title: &str,
        draft: Result<Draft, String>,
    ) -> Option<String> {
        if self.is_full() {
            return None;
        }

        if let Ok(Draft { missing_values, .. }) = &draft
            && !missing_values.is_empty()
        {
            self.skipped_count += 1;
            for name in missing_values {
                self.report(Finding::new(Effect::MissingValue, title, name));
            }
            return None;
        }

        let draft = draft.and_then(|mut draft| sanitize::repair(&mut draft).map(|()| draft));
        let mut draft = draft.map_err(|error| self.skip(title, error)).ok()?;
        for omission in draft.omissions.drain(..) {
            let pauses = draft.pause_reasons.contains(&omission);
            let effect = if pauses { Effect::Paused } else { Effect::Omitted };
            self.report(Finding::new(effect, title, omission));
        }
        if !self.try_reserve(|| json!([draft.spec, draft.schema]).to_string().len()) {
            return None;
        }

        draft.warnings.drain(..).for_each(|warning| self.warn(title, warning));
        title.clone_into(&mut draft.origin);
        for note in &draft.notes {
            if self.reported_notes.insert(note) {
                self.add_omission(title, format!("{note}. This also applies to similar monitors"));
            }
        }

        let name = self.monitor_names.allocate(&slugify_address(name), '-');
        draft.spec.name.clone_from(&name);
        self.key_names.append(&mut draft.key_names);
        self.credential_values.append(&mut draft.credential_values);
        self.record_destinations(&draft.spec);
        let monitor = PackedMonitor::new(draft);
        if monitor.is_too_deep() {
            self.skip(title, "monitor skipped: its JSON values are nested too deeply");
            return None;
        }
        self.monitors.push(monitor);
        Some(name)
    }

    /// Adds a channel and returns its assigned name, or records why it can't be imported.
    pub(super) fn add_channel(
        &mut self,
        name: &str,
        title: &str,
        channel: Result<Channel, String>,
    ) -> Option<String> {
        let channel = channel.and_then(|channel| channel.validate().map(|()| channel));
        let mut channel = channel.map_err(|error| self.skip(title, error)).ok()?;
        let name = self.channel_names.allocate(&slugify(name), '-');
        channel.name.clone_from(&name);
        if let Some(warning) = channel.retirement_warning() {
            self.warn(title, warning);
        }
        self.channels.push(channel);
        Some(name)
    }
}

/// Returns the monitor's original name for use as its title, unless the slug is identical.
pub(super) fn display_title(text: &str) -> Option<String> {
    let line = excerpt(text.trim(), MAX_TITLE_CHARS - 1);
    // Some tools use the URL as the default title.
    let has_key = redact_target(text) != text;
    (!line.is_empty() && line != slugify(text) && !has_key).then_some(line)
}

/// Returns the string at `key`, or `fallback`. This can identify an entry even if the rest of it
/// fails to parse.
pub(super) fn string_field_or(entry: &Value, key: &str, fallback: &str) -> String {
    lenient::from_value::<Option<String>>(&entry[key])
        .flatten()
        .unwrap_or_else(|| fallback.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::monitor::Kind;

    #[test]
    fn duplicate_monitor_names_get_numeric_suffixes() {
        let mut imported = ImportOutput::default();
        for name in ["my-shop", "my-shop-2", "my-shop-3"] {
            let draft = Draft::new(Kind::Http, "https://a.example");
            assert_eq!(imported.add_monitor("My Shop!", Ok(draft)).as_deref(), Some(name));
        }
    }
}
