//! All periodic tasks, with their roles, periods, signals, leases and pauses.

use crate::limits::{CONFIRMATION_POLL, KEYS_POLL, STATUS_PAGE_AGE, TRACE_POLL};
use crate::task::{OnStop, Pause, Process, Rest, Task, Work};
use crate::{
    announcements, capacity, census, certificates, channels, compaction, confirmations, correlator,
    job_reports, keys, latency, liveness, objectives, planner, presence, record, report_mails,
    retention, secrets, traces, trials, upkeep,
};
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::auth::oidc;
use hyperverge_control_store::{Dialect, statistics};
use std::time::Duration;

/// Makes a constant for each row, and the list of them all. A row names the columns that differ from [`task`].
macro_rules! tasks {
    ($($(#[$doc:meta])* $constant:ident = $name:literal every $period:expr, $work:expr
        $(, $column:ident: $value:expr)*;)+) => {
        $($(#[$doc])* pub const $constant: Task = Task { $($column: $value,)* ..task($name, $period, $work) };)+
        const ALL: &[Task] = &[$($constant),+];
    };
}

/// A task whose rounds share nothing.
macro_rules! rounds {
    (|$process:ident| $round:expr) => {
        Work::Rounds(|$process| Box::pin(async move { Ok($round.await?.into()) }))
    };
}

/// A task that remembers this type between its rounds.
macro_rules! worker {
    ($worker:ty) => {
        Work::Worker(|_| Box::<$worker>::default())
    };
}

tasks! {
    KEYS = "keys" every KEYS_POLL, worker!(keys::KeyFollower),
        role: None, on_stop: OnStop::Abandon;

    PRESENCE = "presence" every seconds(2), rounds!(|it| presence::round(&it.shared, it.shared.run)),
        role: Some(Role::Api);
    JOB_REPORTS = "job_reports" every seconds(5), rounds!(|it| job_reports::round(&it.shared)),
        role: Some(Role::Api), signal: Some(|wake| &wake.job_reports),
        is_needed: |it| it.shared.store.dialect() == Dialect::Sqlite;
    /// Renders public pages in advance, so that they stay available while the database is not.
    STATUS_PAGES = "status_pages" every STATUS_PAGE_AGE,
        rounds!(|it| it.shared.status_pages.refresh(&it.shared.store, &it.shared.settings().server)),
        role: Some(Role::Api);
    /// Asks the sign-in provider about each person once a day.
    PROVIDER = "provider" every seconds(60), rounds!(|it| oidc::daily::round(&it.shared, &it.stop)),
        role: Some(Role::Api);

    REPORT_MAILS = "report_mails" every seconds(15), rounds!(|it| report_mails::round(&it.shared)),
        role: Some(Role::Notifier), signal: Some(|wake| &wake.report_mails), on_stop: OnStop::Abandon;

    CENSUS = "census" every seconds(15), rounds!(|it| census::round(&it.shared));
    PLANNER = "planner" every seconds(5), Work::Worker(planner::worker),
        signal: Some(|wake| &wake.planner), lease_ms: TimeDelta::from_secs(30);
    CONFIRMATIONS = "bursts" every CONFIRMATION_POLL, rounds!(|it| confirmations::round(&it.shared)),
        signal: Some(|wake| &wake.confirmations);
    TRIALS = "trials" every CONFIRMATION_POLL, rounds!(|it| trials::round(&it.shared)),
        signal: Some(|wake| &wake.trials);
    TRACES = "traces" every TRACE_POLL, worker!(traces::Tracer),
        signal: Some(|wake| &wake.traces);
    LIVENESS = "liveness" every seconds(1), worker!(liveness::Cursor),
        lease_ms: TimeDelta::from_secs(15);
    /// Notifications become due by time, without a signal. A round that takes longer than the lease
    /// keeps it by its lock. [`correlator::pause`] has the pause, which extends the lease.
    CORRELATOR = "correlator" every Duration::from_millis(500), Work::Worker(correlator::worker),
        signal: Some(|wake| &wake.correlator), lease_ms: TimeDelta::from_secs(3);
    FOLLOW_UPS = "follow_ups" every seconds(1), rounds!(|it| correlator::follow_ups::round(&it.shared)),
        lease_ms: TimeDelta::from_secs(30), pause: Pause::AfterRound(Rest { factor: 4, longest: seconds(15) });
    CERTIFICATES = "certificates" every seconds(2), worker!(certificates::Cursor);
    LATENCY = "latency" every seconds(4), rounds!(|it| latency::round(&it.shared)),
        lease_ms: TimeDelta::from_secs(30), pause: CATCHING_UP;
    /// It takes 5 % of a core. Its longest pause is less than the shortest window of a burn rate.
    OBJECTIVES = "objectives" every seconds(10), rounds!(|it| objectives::round(&it.shared)),
        signal: Some(|wake| &wake.objectives), lease_ms: TimeDelta::from_secs(20), on_stop: OnStop::Abandon,
        pause: Pause::AfterRound(Rest { factor: 19, longest: seconds(120) });
    RECORD = "record" every seconds(1), rounds!(|it| record::work(&it.shared, it.shared.run)),
        lease_ms: TimeDelta::from_secs(15), pause: CATCHING_UP;
    CAPACITY = "capacity" every seconds(600), rounds!(|it| capacity::round(&it.shared, it.shared.run)),
        lease_ms: TimeDelta::from_secs(60);
    CHANNELS = "channels" every seconds(30), rounds!(|it| channels::round(&it.shared, it.shared.run)),
        lease_ms: TimeDelta::from_secs(60);
    ANNOUNCEMENTS = "announcements" every seconds(15), rounds!(|it| announcements::round(&it.shared));
    /// A round only looks whether a refresh is due. `[secrets] refresh` sets that time and the lease.
    SECRETS = "secrets" every seconds(1), worker!(secrets::LastRefresh),
        on_stop: OnStop::Abandon;
    COMPACTION = "compaction" every seconds(10), worker!(compaction::Compactor),
        lease_ms: TimeDelta::from_secs(15);
    RETENTION = "retention" every seconds(60), rounds!(|it| retention::round(&it.shared, it.shared.run)),
        lease_ms: TimeDelta::from_mins(2);
    /// Keeps PostgreSQL's statistics close to the size of its tables.
    STATISTICS = "statistics" every seconds(3), rounds!(|it| statistics::refresh(&it.shared.store)),
        is_needed: |it| it.shared.store.dialect() == Dialect::Postgres;
    UPKEEP = "upkeep" every seconds(60), worker!(upkeep::Progress),
        is_needed: |it| it.has_upkeep;
}

/// Its longest pause is shorter than the leases of the tasks that have it.
const CATCHING_UP: Pause = Pause::InLongBacklog(Rest { factor: 4, longest: seconds(10) });

/// The tasks that `process` runs for `role`. `None` gives those of every process.
pub fn tasks_of(process: &Process, role: Option<Role>) -> impl Iterator<Item = &'static Task> {
    let has_role = role.is_none_or(|role| process.roles.has(role));
    ALL.iter().filter(move |task| has_role && task.role == role && (task.is_needed)(process))
}

/// A task of the scheduler without signal, lease or pause.
const fn task(name: &'static str, period: Duration, work: Work) -> Task {
    Task {
        name,
        role: Some(Role::Scheduler),
        is_needed: |_| true,
        period,
        signal: None,
        lease_ms: TimeDelta::ZERO,
        pause: Pause::Never,
        on_stop: OnStop::Finish,
        work,
    }
}

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}
