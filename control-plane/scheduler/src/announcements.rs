//! Publishes occurrences of recurring maintenance windows on status pages as scheduled maintenance.

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::StatusPostId;
use hyperverge_control_core::status_page::PageKey;
use hyperverge_control_core::status_page::announcement::{
    AnnouncementChange, MAX_LEAD_TIME, Occurrence, RecurringWindow, plan_changes, withdrawal_update,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::status_pages::{
    self, STATUS_PAGES, STATUS_POSTS, StoredPage, StoredPost, announcements,
};
use hyperverge_control_store::{Record, StoreError, Tx, monitors, status_subscribers};

/// Reconciles each status page's announcements with its maintenance windows.
pub async fn run_once(shared: &Shared) -> Result<(), StoreError> {
    let pages = announcements::list_pages(&mut shared.store.read().await?).await?;
    for (organisation_id, page) in pages {
        let key = PageKey { organisation_id, page_id: page.id };
        if plan_announcement_changes(&mut shared.store.read().await?, key, &page).await?.is_empty()
        {
            continue;
        }

        // Plan again while holding the page's lock, because the page may have been changed or
        // deleted.
        let mut tx = shared.store.begin().await?;
        let Some(page) = STATUS_PAGES.lock(&mut tx, organisation_id, page.id).await? else {
            continue;
        };
        for change in plan_announcement_changes(&mut tx, key, &page).await? {
            apply_change(&mut tx, key, change).await?;
        }
        tx.commit().await?;

        shared.status_pages.invalidate();
        shared.wake_signals.notify_subscriber_queues();
    }
    Ok(())
}

async fn plan_announcement_changes(
    tx: &mut Tx,
    key: PageKey,
    stored_page: &StoredPage,
) -> Result<Vec<AnnouncementChange>, StoreError> {
    let organisation = key.organisation_id;
    let now = tx.now().await?;
    let lookahead = now..now + MAX_LEAD_TIME;
    let windows = announcements::list_recurring_windows(tx, organisation, now).await?.into_iter();
    let windows: Vec<RecurringWindow> = windows
        .map(|window| RecurringWindow {
            occurrence_times: window.occurrences(&lookahead),
            suppression: window.suppression,
        })
        .collect();

    let ids =
        monitors::ids_by_name(tx, organisation, Vec::from_iter(stored_page.page.monitor_names()))
            .await?;
    let specs = monitors::latest_specs(tx, organisation, ids.into_values().collect()).await?;
    let labels = specs.values().map(|spec| (spec.name.clone(), spec.labels.clone())).collect();

    let announced_occurrences = announcements::list_for_page(tx, key).await?;
    Ok(plan_changes(&stored_page.page, &labels, &windows, &announced_occurrences, now))
}

async fn apply_change(
    tx: &mut Tx,
    key: PageKey,
    change: AnnouncementChange,
) -> Result<(), StoreError> {
    let organisation = key.organisation_id;
    let now = tx.now().await?;
    match change {
        AnnouncementChange::Announce(occurrence) => announce(tx, key, &occurrence, now).await,
        AnnouncementChange::Revise(occurrence) => {
            let id = announcements::update(tx, key, &occurrence).await?;
            let Some(mut row) = lock_post(tx, key, id).await? else { return Ok(()) };
            row.post.title = occurrence.title;
            row.post.components = occurrence.components;
            row.bump_revision(now);
            STATUS_POSTS.update(tx, organisation, &row).await
        }
        AnnouncementChange::Reschedule(time, occurrence) => {
            let id = announcements::remove(tx, key, &time).await?;
            let is_open = |row: &StoredPost| row.post.ended_at(now).is_none();
            // If the post is no longer open, the next run announces the new time in a new post.
            let Some(mut row) = lock_post(tx, key, id).await?.filter(is_open) else {
                return Ok(());
            };
            announcements::insert(tx, key, &occurrence, row.post.id).await?;
            if let Some(updated_at) = occurrence.reschedule(&mut row.post, now) {
                status_subscribers::enqueue_update(
                    tx,
                    organisation,
                    key.page_id,
                    row.post.id,
                    updated_at,
                    now,
                )
                .await?;
            }
            row.bump_revision(now);
            STATUS_POSTS.update(tx, organisation, &row).await
        }
        AnnouncementChange::Withdraw(time) => {
            let id = announcements::remove(tx, key, &time).await?;
            let Some(mut row) = lock_post(tx, key, id).await? else { return Ok(()) };
            let Some(update) = withdrawal_update(&row.post, now) else { return Ok(()) };
            status_subscribers::enqueue_update(
                tx,
                organisation,
                key.page_id,
                row.post.id,
                update.at,
                now,
            )
            .await?;
            row.post.updates.push(update);
            row.bump_revision(now);
            STATUS_POSTS.update(tx, organisation, &row).await
        }
        // Delete the post if the maintenance went as planned. A page shows a limited number of
        // posts, so nightly maintenance would otherwise push out its incidents.
        AnnouncementChange::Expire(time) => {
            let id = announcements::remove(tx, key, &time).await?;
            let is_routine = |row: &StoredPost| {
                row.post.updates.len() <= 1 && row.post.ends_at == Some(time.end)
            };
            let Some(row) = lock_post(tx, key, id).await?.filter(is_routine) else { return Ok(()) };
            status_pages::delete_post(tx, organisation, row.post.id).await
        }
    }
}

async fn announce(
    tx: &mut Tx,
    key: PageKey,
    occurrence: &Occurrence,
    now: Timestamp,
) -> Result<(), StoreError> {
    let PageKey { organisation_id, page_id } = key;
    let id = clock::new_id();
    announcements::insert(tx, key, occurrence, id).await?;
    let post = occurrence.to_post(id, now);
    let row = StoredPost {
        page_id,
        incident_id: None,
        post,
        revision: 1,
        created_at: now,
        updated_at: now,
    };
    STATUS_POSTS.insert(tx, organisation_id, &row).await?;
    status_subscribers::enqueue_update(tx, organisation_id, page_id, id, now, now).await
}

/// Locks and returns an announcement's post, or `None` if it has been deleted.
async fn lock_post(
    tx: &mut Tx,
    key: PageKey,
    id: Option<StatusPostId>,
) -> Result<Option<StoredPost>, StoreError> {
    STATUS_POSTS.lock_optional(tx, key.organisation_id, id).await
}
