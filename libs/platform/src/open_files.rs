//! The process's limit on open files, which includes sockets.

use crate::os::MAX_OPEN_FILES;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the soft limit to the hard limit, which needs no privileges.
///
/// Shells and container runtimes set a soft limit of 1,024 for the sake of `select`, and expect
/// servers to raise it. If a sandbox forbids that, callers make do with the current [`limit`].
pub fn raise_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let raised = current.map(|current| current.max(maximum.unwrap_or(MAX_OPEN_FILES)));
    setrlimit(Resource::Nofile, Rlimit { current: raised, maximum }).ok();
}

/// Returns the number of files that the process may have open.
pub fn limit() -> usize {
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(MAX_OPEN_FILES);
    usize::try_from(limit).unwrap_or(usize::MAX)
}
