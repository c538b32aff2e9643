//! The table of periodic tasks, with the role, period, signal, lease and throttling of each.

use crate::limits::{
    CONFIRMATION_POLL_INTERVAL, IDLE_CHECK_INTERVAL, IDLE_POLL_INTERVAL, IDLE_UPKEEP_PERIOD,
    KEY_POLL_INTERVAL, STATUS_PAGE_CACHE_TTL, TRACE_POLL_INTERVAL,
};
use crate::task::{Cooldown, OnStop, Pause, Task, TaskBody, TaskContext};
use crate::{
    announcements, capacity, census, certificates, channels, compaction, confirmations, correlator,
    fallback, idle, job_reports, keys, latency, liveness, monitor_hosts, objectives, planner,
    presence, record, report_mails, retention, secrets, token_expiry, traces, trials, upkeep,
};
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::auth::oidc;
use hyperverge_control_store::fallback::timeline;
use hyperverge_control_store::{Dialect, statistics};
use std::time::Duration;

/// Defines a constant for each task, and `ALL`, which lists them. Each entry specifies only the
/// fields that differ from the defaults in [`task`].
macro_rules! tasks {
    ($($(#[$doc:meta])* $constant:ident = $name:literal every $period:expr, $body:expr
        $(, $field:ident: $value:expr)*;)+) => {
        $($(#[$doc])* pub const $constant: Task = Task { $($field: $value,)* ..task($name, $period, $body) };)+
        const ALL: &[Task] = &[$($constant),+];
    };
}

/// Wraps an async call as a task that keeps no state between runs.
macro_rules! stateless {
    (|$context:ident| $call:expr) => {
        TaskBody::Rounds(|$context| Box::pin(async move { Ok($call.await?.into()) }))
    };
}

/// Creates a stateful task from the default value of a worker type.
macro_rules! worker {
    ($worker:ty) => {
        TaskBody::Worker(|_| Box::<$worker>::default())
    };
}

tasks! {
    KEYS = "keys" every KEY_POLL_INTERVAL, worker!(keys::KeyRotationWorker),
        role: None, on_stop: OnStop::Abandon, idle_period: seconds(30);

    /// In idle mode, the gateway does this in its own commit.
    PRESENCE = "presence" every seconds(2), stateless!(|context| presence::run_once(&context.shared, context.shared.instance_id)),
        role: Some(Role::Api), idle_period: IDLE_UPKEEP_PERIOD;
    JOB_REPORTS = "job_reports" every seconds(5), stateless!(|context| job_reports::run_once(&context.shared)),
        role: Some(Role::Api), signal: Some(|signals| &signals.heartbeat_pings),
        is_enabled: |context| context.shared.store.dialect() == Dialect::Sqlite;
    /// Pre-renders public status pages, so that they remain available during a database outage.
    STATUS_PAGES = "status_pages" every STATUS_PAGE_CACHE_TTL,
        stateless!(|context| context.shared.status_pages.refresh(&context.shared.store, &context.shared.settings().server)),
        role: Some(Role::Api), idle_period: Duration::ZERO;
    PAGE_DOMAINS = "page_domains" every seconds(5), stateless!(|context| context.shared.status_pages.refresh_domains(&context.shared.store)),
        role: Some(Role::Api), signal: Some(|signals| &signals.page_domains);
    /// Revalidates each user with the SSO provider once a day. A drill must not, because that would
    /// use up the original installation's refresh tokens.
    PROVIDER = "provider" every seconds(60), stateless!(|context| oidc::daily::run_once(&context.shared, &context.stop)),
        role: Some(Role::Api), is_enabled: |context| !context.shared.settings().is_drill;

    REPORT_MAILS = "report_mails" every seconds(15), stateless!(|context| report_mails::run_once(&context.shared)),
        role: Some(Role::Notifier), signal: Some(|signals| &signals.report_emails), on_stop: OnStop::Abandon,
        idle_period: Duration::ZERO;

    IDLE = "idle" every IDLE_CHECK_INTERVAL, worker!(idle::IdleDetector),
        is_enabled: idle::is_supported, idle_period: Duration::ZERO;
    CENSUS = "census" every seconds(15), stateless!(|context| census::run_once(&context.shared)),
        idle_period: Duration::ZERO;
    PLANNER = "planner" every seconds(5), TaskBody::Worker(planner::worker),
        signal: Some(|signals| &signals.planner), lease: TimeDelta::from_secs(30);
    CONFIRMATIONS = "bursts" every CONFIRMATION_POLL_INTERVAL, stateless!(|context| confirmations::run_once(&context.shared)),
        signal: Some(|signals| &signals.confirmations);
    TRIALS = "trials" every CONFIRMATION_POLL_INTERVAL, stateless!(|context| trials::run_once(&context.shared)),
        signal: Some(|signals| &signals.test_runs);
    TRACES = "traces" every TRACE_POLL_INTERVAL, worker!(traces::Tracer),
        signal: Some(|signals| &signals.traceroutes);
    FALLBACK_PLANS = "fallback_plans" every seconds(1), worker!(fallback::FallbackPlanner),
        lease: TimeDelta::from_secs(10), pause: Pause::AfterRound(Cooldown { factor: 9, max: seconds(5) }),
        idle_period: seconds(5);
    FALLBACK_TIMELINE = "fallback_timeline" every seconds(5), stateless!(|context| timeline::attach_messages(&context.shared.store)),
        pause: BACKLOG_THROTTLE;
    LIVENESS = "liveness" every seconds(1), worker!(liveness::Cursor),
        lease: TimeDelta::from_secs(15);
    /// Decides which notifications to send. Polls frequently, because nothing wakes the task when a
    /// notification becomes due.
    ///
    /// A run locks the lease's database row, so no other process can take over even if the lease
    /// expires. After a slow run, [`correlator::pause`] adds a pause and extends the lease.
    CORRELATOR = "correlator" every CORRELATOR_PERIOD, TaskBody::Worker(correlator::worker),
        signal: Some(|signals| &signals.correlator), lease: TimeDelta::from_secs(3),
        pause: Pause::BeforeSignal(Cooldown { factor: 9, max: CORRELATOR_PERIOD });
    FOLLOW_UPS = "follow_ups" every seconds(1), stateless!(|context| correlator::follow_ups::run_once(&context.shared)),
        lease: TimeDelta::from_secs(30), pause: Pause::AfterRound(Cooldown { factor: 4, max: seconds(15) });
    CERTIFICATES = "certificates" every seconds(2), worker!(certificates::Cursor),
        idle_period: seconds(5);
    LATENCY = "latency" every seconds(4), stateless!(|context| latency::run_once(&context.shared)),
        lease: TimeDelta::from_secs(30), pause: BACKLOG_THROTTLE;
    /// Updates SLOs, pausing between runs to use at most 5% of a CPU core. A pause is always
    /// shorter than the shortest window over which burn rates are measured.
    OBJECTIVES = "objectives" every seconds(10), stateless!(|context| objectives::run_once(&context.shared)),
        signal: Some(|signals| &signals.objectives), lease: TimeDelta::from_secs(20), on_stop: OnStop::Abandon,
        pause: Pause::AfterRound(Cooldown { factor: 19, max: seconds(120) }), idle_period: Duration::ZERO;
    RECORD = "record" every seconds(1), stateless!(|context| record::recalculate_batch(&context.shared, context.shared.instance_id)),
        lease: TimeDelta::from_secs(15), pause: BACKLOG_THROTTLE;
    CAPACITY = "capacity" every seconds(600), stateless!(|context| capacity::run_once(&context.shared, context.shared.instance_id)),
        lease: TimeDelta::from_secs(60);
    CHANNELS = "channels" every seconds(30), stateless!(|context| channels::run_once(&context.shared, context.shared.instance_id)),
        lease: TimeDelta::from_secs(60);
    TOKEN_EXPIRY = "token_expiry" every seconds(30), stateless!(|context| token_expiry::run_once(&context.shared)),
        lease: TimeDelta::from_secs(60);
    ANNOUNCEMENTS = "announcements" every seconds(15), stateless!(|context| announcements::run_once(&context.shared)),
        idle_period: Duration::ZERO;
    /// Checks whether a secret refresh is due. `[secrets] refresh` determines the actual interval
    /// and the lease duration.
    SECRETS = "secrets" every seconds(1), worker!(secrets::SecretRefresher),
        on_stop: OnStop::Abandon, idle_period: Duration::ZERO;
    COMPACTION = "compaction" every seconds(10), worker!(compaction::Compactor),
        lease: TimeDelta::from_secs(15), idle_period: IDLE_UPKEEP_PERIOD;
    RETENTION = "retention" every seconds(60), worker!(retention::RetentionWorker),
        lease: TimeDelta::from_mins(2), idle_period: IDLE_UPKEEP_PERIOD;
    MONITOR_HOSTS = "monitor_hosts" every seconds(60), stateless!(|context| monitor_hosts::run_once(&context.shared.store)),
        pause: BACKLOG_THROTTLE;
    /// Keeps PostgreSQL's query planner statistics up to date as tables change size.
    STATISTICS = "statistics" every seconds(3), stateless!(|context| statistics::refresh(&context.shared.store)),
        is_enabled: |context| context.shared.store.dialect() == Dialect::Postgres;
    UPKEEP = "upkeep" every seconds(10), worker!(upkeep::AutomaticVacuum);
}

const CORRELATOR_PERIOD: Duration = Duration::from_millis(500);

/// Throttles a task that is working through a backlog. The maximum pause must be shorter than the
/// task's lease.
const BACKLOG_THROTTLE: Pause = Pause::InLongBacklog(Cooldown { factor: 4, max: seconds(10) });

/// Returns the tasks that this process runs for `role`. With `None`, returns the tasks that run in
/// every process.
pub fn tasks_for_role(
    context: &TaskContext,
    role: Option<Role>,
) -> impl Iterator<Item = &'static Task> {
    let has_role = role.is_none_or(|role| context.roles.contains(role));
    ALL.iter().filter(move |task| has_role && task.role == role && (task.is_enabled)(context))
}

/// Creates a task with the default options: the scheduler role, and no signal, lease or pause.
const fn task(name: &'static str, period: Duration, work: TaskBody) -> Task {
    Task {
        name,
        role: Some(Role::Scheduler),
        is_enabled: |_| true,
        period,
        idle_period: IDLE_POLL_INTERVAL,
        signal: None,
        lease: TimeDelta::ZERO,
        pause: Pause::Never,
        on_stop: OnStop::Finish,
        work,
    }
}

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}
