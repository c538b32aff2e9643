//! Tests for monitors and their revisions.

use crate::at;
use crate::keys::random_keys;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::{
    Dialect, StoreError, Tx, assignments, monitor_names, monitors, params,
};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_test_servers::back_ends::on_both_databases;

fn spec(name: &str, regions: &[&str]) -> MonitorSpec {
    let json = serde_json::json!({
        "name": name, "target": "https://example.com/", "regions": regions,
        "labels": { "near": "eu-west" },
    });
    MonitorSpec::from_json(json.to_string().as_bytes()).unwrap()
}

async fn revisions(tx: &mut Tx, id: MonitorId) -> Vec<(i64, bool)> {
    const SQL: &str =
        "SELECT revision, deleted FROM monitor_revisions WHERE monitor_id = $1 ORDER BY revision";
    let rows = tx.fetch_all(SQL, params![id]).await.unwrap();
    rows.iter().map(|row| (row.get("revision").unwrap(), row.get("deleted").unwrap())).collect()
}

#[tokio::test]
async fn revisions_are_kept_after_monitor_is_deleted() {
    on_both_databases(async |store| {
        let organisation = clock::new_id();
        let id = clock::new_id();
        let mut tx = store.begin().await.unwrap();
        monitors::insert(&mut tx, &random_keys(), organisation, id, &spec("a", &["*"]), at(5))
            .await
            .unwrap();
        let created_monitor = monitors::lock(&mut tx, organisation, id).await.unwrap().unwrap();
        assert_eq!(
            (created_monitor.revision, created_monitor.created_at, created_monitor.updated_at),
            (1, at(5), at(5))
        );
        assert_eq!((created_monitor.verdict.as_str(), created_monitor.scope), ("unknown", None));

        let new_spec = spec("b", &["eu-west"]);
        monitors::replace(&mut tx, &random_keys(), organisation, id, 2, &new_spec, at(6))
            .await
            .unwrap();
        let updated_monitor = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap();
        assert_eq!((updated_monitor.revision, updated_monitor.updated_at), (2, at(6)));
        assert_eq!(updated_monitor.spec, new_spec);

        monitors::delete(&mut tx, organisation, &updated_monitor, at(7)).await.unwrap();
        assert_eq!(monitors::get(&mut tx, organisation, id).await.unwrap(), None);
        assert!(monitors::ever_existed(&mut tx, organisation, id).await.unwrap());
        assert!(!monitors::ever_existed(&mut tx, clock::new_id(), id).await.unwrap());
        assert_eq!(revisions(&mut tx, id).await, [(1, false), (2, false), (3, true)]);

        // The deleted monitor's name can be reused.
        monitors::insert(
            &mut tx,
            &random_keys(),
            organisation,
            clock::new_id(),
            &spec("b", &["*"]),
            at(8),
        )
        .await
        .unwrap();
    })
    .await;
}

#[tokio::test]
async fn monitor_names_are_unique_and_paginated_in_order() {
    on_both_databases(async |store| {
        let organisation = clock::new_id();
        let other_organisation = clock::new_id();
        let mut tx = store.begin().await.unwrap();
        for name in ["c-1", "a", "c", "b"] {
            let id = clock::new_id();
            monitors::insert(&mut tx, &random_keys(), organisation, id, &spec(name, &["*"]), at(5))
                .await
                .unwrap();
        }
        monitors::insert(
            &mut tx,
            &random_keys(),
            other_organisation,
            clock::new_id(),
            &spec("a", &["*"]),
            at(5),
        )
        .await
        .unwrap();
        tx.commit().await.unwrap();

        let mut tx = store.begin().await.unwrap();
        let duplicate = spec("a", &["*"]);
        let result = monitors::insert(
            &mut tx,
            &random_keys(),
            organisation,
            clock::new_id(),
            &duplicate,
            at(5),
        )
        .await;
        assert!(matches!(result, Err(StoreError::Conflict)), "{result:?}");
        drop(tx);

        let mut tx = store.read().await.unwrap();
        let mut cursor = String::new();
        let mut names = Vec::new();
        loop {
            let page = monitors::list_page(&mut tx, organisation, &cursor, 2).await.unwrap();
            let Some(last_monitor) = page.last() else { break };
            cursor = last_monitor.spec.name.clone();
            names.extend(page.into_iter().map(|monitor| monitor.spec.name));
        }
        assert_eq!(names, ["a", "b", "c", "c-1"]);
        assert_eq!(monitors::count(&mut tx, organisation).await.unwrap(), 4);
        assert_eq!(monitors::count(&mut tx, other_organisation).await.unwrap(), 1);
    })
    .await;
}

#[tokio::test]
async fn region_lookup_matches_only_explicitly_listed_regions() {
    on_both_databases(async |store| {
        let organisation = clock::new_id();
        let mut tx = store.begin().await.unwrap();
        for (name, regions) in
            [("a", ["eu-west"].as_slice()), ("b", &["us-east", "eu-west"]), ("c", &["*"])]
        {
            let id = clock::new_id();
            monitors::insert(
                &mut tx,
                &random_keys(),
                organisation,
                id,
                &spec(name, regions),
                at(5),
            )
            .await
            .unwrap();
        }

        let matching_monitors =
            monitors::referencing_region(&mut tx, organisation, "eu-west").await.unwrap();
        assert_eq!(matching_monitors.iter().map(|(_, name)| name).collect::<Vec<_>>(), ["a", "b"]);
        let matching_monitors =
            monitors::referencing_region(&mut tx, organisation, "eu").await.unwrap();
        assert!(matching_monitors.is_empty());
    })
    .await;
}

#[tokio::test]
async fn rejection_does_not_queue_monitor_that_is_being_edited() {
    on_both_databases(async |store| {
        // SQLite has only one writer at a time.
        if store.dialect() == Dialect::Sqlite {
            return;
        }
        let organisation = clock::new_id();
        let (edited, other) = (clock::new_id(), clock::new_id());
        let mut tx = store.begin().await.unwrap();
        for (id, name) in [(edited, "edited"), (other, "other")] {
            monitors::insert(&mut tx, &random_keys(), organisation, id, &spec(name, &["*"]), at(5))
                .await
                .unwrap();
        }
        let queued = assignments::list_unplanned(&mut tx, organisation, 10).await.unwrap();
        assignments::remove_unplanned(&mut tx, organisation, &queued).await.unwrap();
        tx.commit().await.unwrap();

        let mut edit = store.begin().await.unwrap();
        monitors::lock(&mut edit, organisation, edited).await.unwrap();
        let mut ingest = store.begin().await.unwrap();
        let rejections = [((edited, 1), true), ((other, 1), true)].into();
        assignments::record_rejections(
            &mut ingest,
            organisation,
            clock::new_id(),
            "a",
            &rejections,
        )
        .await
        .unwrap();

        let queued = assignments::list_unplanned(&mut ingest, organisation, 10).await.unwrap();
        assert_eq!(queued.iter().map(|entry| entry.monitor_id).collect::<Vec<_>>(), [other]);
    })
    .await;
}

#[tokio::test]
async fn label_history_preserves_text_that_looks_like_an_escape() {
    on_both_databases(async |store| {
        let organisation = clock::new_id();
        let id = clock::new_id();
        let mut spec = spec("a", &["*"]);
        spec.labels.insert("path".into(), r"C:\u0000\\u0000".into());
        let mut tx = store.begin().await.unwrap();
        monitors::insert(&mut tx, &random_keys(), organisation, id, &spec, at(5)).await.unwrap();

        let history =
            monitor_names::load_history(&mut tx, organisation, vec![id], &(at(0)..at(9))).await;
        assert_eq!(history.unwrap()[&id][0].labels, spec.labels);
    })
    .await;
}
