//! Stable log targets.
//!
//! Operators filter logs by target, as in `hyperverge_control_plane::api=debug`, so a target must
//! not change when its code moves to another crate or file. The macros in this module replace those
//! of `tracing`, and look up the target at compile time.

/// Maps module path prefixes to log target prefixes. The first match is used.
const TARGET_PREFIXES: [(&str, &str); 14] = [
    ("hyperverge_agent::spool::writer::acknowledge", "hyperverge_agent::spool::writer"),
    ("hyperverge_agent::spool::writer::reconcile", "hyperverge_agent::spool::writer"),
    ("hyperverge_agent::spool::writer::seal", "hyperverge_agent::spool::writer"),
    ("hyperverge_agent::spool::writer::segments", "hyperverge_agent::spool::writer"),
    ("hyperverge_control_api::pages", "hyperverge_control_plane::pages"),
    ("hyperverge_control_api", "hyperverge_control_plane::api"),
    ("hyperverge_control_base", "hyperverge_control_plane"),
    ("hyperverge_control_gateway", "hyperverge_control_plane"),
    ("hyperverge_control_plane::app::tasks", "hyperverge_control_plane::app"),
    ("hyperverge_control_scheduler::runner", "hyperverge_control_plane::tasks"),
    ("hyperverge_control_scheduler", "hyperverge_control_plane::tasks"),
    ("hyperverge_control_services", "hyperverge_control_plane"),
    ("hyperverge_control_store::states::regions", "hyperverge_control_plane::store::states::seats"),
    ("hyperverge_control_store", "hyperverge_control_plane::store"),
];

/// Maximum length of a log target. Exceeding it is a compile error.
const MAX_TARGET_BYTES: usize = 96;

/// A module's log target, computed at compile time.
#[derive(Debug)]
pub struct Target {
    bytes: [u8; MAX_TARGET_BYTES],
    length: usize,
}

impl Target {
    /// Returns the log target for a `module_path!()`. Modules not in the table use their own path.
    pub const fn for_module(module: &str) -> Self {
        let empty_target = Self { bytes: [0; MAX_TARGET_BYTES], length: 0 };
        let mut index = 0;
        while index < TARGET_PREFIXES.len() {
            let (path, target) = TARGET_PREFIXES[index];
            if let Some(rest) = strip_prefix(module.as_bytes(), path.as_bytes()) {
                return empty_target.append(target.as_bytes()).append(rest);
            }
            index += 1;
        }
        empty_target.append(module.as_bytes())
    }

    pub const fn as_str(&self) -> &str {
        match str::from_utf8(self.bytes.split_at(self.length).0) {
            Ok(text) => text,
            Err(_) => panic!("a target is joined from whole texts"),
        }
    }

    const fn append(mut self, text: &[u8]) -> Self {
        let free_space = self.bytes.split_at_mut(self.length).1;
        free_space.split_at_mut(text.len()).0.copy_from_slice(text);
        self.length += text.len();
        self
    }
}

/// A `const` version of `slice::strip_prefix`.
const fn strip_prefix<'a>(text: &'a [u8], prefix: &[u8]) -> Option<&'a [u8]> {
    match (text, prefix) {
        (_, []) => Some(text),
        ([first, text @ ..], [expected, prefix @ ..]) if *first == *expected => {
            strip_prefix(text, prefix)
        }
        _ => None,
    }
}

/// Expands to the log target of the calling module.
#[macro_export]
macro_rules! target {
    () => {{
        const TARGET: &$crate::Target = &$crate::Target::for_module(module_path!());
        TARGET.as_str()
    }};
}

#[doc(hidden)]
#[macro_export]
macro_rules! event {
    ($level:ident, target: $target:expr, $($fields:tt)+) => {
        $crate::tracing::event!(target: $target, $crate::tracing::Level::$level, $($fields)+)
    };
    ($level:ident, $($fields:tt)+) => {
        $crate::event!($level, target: $crate::target!(), $($fields)+)
    };
}

/// Logs an error that requires action from an operator.
#[macro_export]
macro_rules! error {
    ($($fields:tt)+) => { $crate::event!(ERROR, $($fields)+) };
}

/// Logs a problem that may require action from an operator.
#[macro_export]
macro_rules! warn {
    ($($fields:tt)+) => { $crate::event!(WARN, $($fields)+) };
}

/// Logs a change that an operator may want to find later.
#[macro_export]
macro_rules! info {
    ($($fields:tt)+) => { $crate::event!(INFO, $($fields)+) };
}

/// Logs an individual request or session event.
#[macro_export]
macro_rules! debug {
    ($($fields:tt)+) => { $crate::event!(DEBUG, $($fields)+) };
}

/// Logs a detail that only a developer needs.
#[macro_export]
macro_rules! trace {
    ($($fields:tt)+) => { $crate::event!(TRACE, $($fields)+) };
}

/// Creates a span whose fields are added to every line logged inside it.
#[macro_export]
macro_rules! info_span {
    ($($fields:tt)+) => { $crate::tracing::info_span!(target: $crate::target!(), $($fields)+) };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moved_modules_keep_their_log_targets() {
        for (module, target) in [
            ("hyperverge_agent::spool::writer::seal", "hyperverge_agent::spool::writer"),
            ("hyperverge_control_api::page", "hyperverge_control_plane::api::page"),
            ("hyperverge_control_api::pages::action", "hyperverge_control_plane::pages::action"),
            ("hyperverge_control_base::keys", "hyperverge_control_plane::keys"),
            ("hyperverge_control_gateway::link", "hyperverge_control_plane::link"),
            ("hyperverge_control_scheduler::runner", "hyperverge_control_plane::tasks"),
            ("hyperverge_control_services::notify", "hyperverge_control_plane::notify"),
            ("hyperverge_control_store::older", "hyperverge_control_plane::store::older"),
            ("hyperverge_control_plane::app", "hyperverge_control_plane::app"),
        ] {
            assert_eq!(Target::for_module(module).as_str(), target);
        }
    }
}
