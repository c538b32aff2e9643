//! Tests for organisations, users and first-user registration.

use crate::at;
use hyperverge_control_base::clock;
use hyperverge_control_core::people::Role;
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Store, StoreError, organisations};
use hyperverge_test_servers::back_ends::on_both_databases;

fn user(email: &str) -> User {
    User {
        organisation: clock::new_id(),
        id: clock::new_id(),
        email: email.to_owned(),
        role: Role::Owner,
        generation: 1,
        created_at: at(7),
    }
}

/// Tries to register the installation's first user. Returns `true` if this user became the owner.
async fn register(store: Store, email: String) -> bool {
    let owner = user(&email);
    let mut tx = store.begin().await.unwrap();
    let claim = organisations::claim_installation(&mut tx, owner.organisation, owner.id, at(7));
    if !claim.await.unwrap() {
        return false;
    }
    organisations::insert(&mut tx, owner.organisation, "first", at(7)).await.unwrap();
    users::insert(&mut tx, &owner, "$hash").await.unwrap();
    tx.commit().await.unwrap();
    true
}

#[tokio::test]
async fn concurrent_registrations_create_one_owner() {
    on_both_databases(async |store| {
        let mut tx = store.read().await.unwrap();
        assert!(!organisations::is_installed(&mut tx).await.unwrap());
        drop(tx);
        let registrations = (0..8).map(|n| register(store.clone(), format!("u{n}@example.com")));
        let outcomes = futures_util::future::join_all(registrations).await;
        assert_eq!(outcomes.iter().filter(|is_owner| **is_owner).count(), 1);

        let mut tx = store.read().await.unwrap();
        assert!(organisations::is_installed(&mut tx).await.unwrap());
        let index = outcomes.iter().position(|is_owner| *is_owner).unwrap();
        let email = format!("u{index}@example.com");
        let (owner, hash) = users::find_by_email(&mut tx, &email).await.unwrap().unwrap();
        assert_eq!((owner.role, hash.as_str()), (Role::Owner, "$hash"));
        let name = organisations::name(&mut tx, owner.organisation).await.unwrap();
        assert_eq!(name.as_deref(), Some("first"));
    })
    .await;
}

#[tokio::test]
async fn user_email_is_unique_and_role_change_invalidates_sessions() {
    on_both_databases(async |store| {
        let (ann, other) = (user("ann@example.com"), user("ann@example.com"));
        let mut tx = store.begin().await.unwrap();
        users::insert(&mut tx, &ann, "$a").await.unwrap();
        tx.commit().await.unwrap();
        let mut tx = store.begin().await.unwrap();
        let duplicate = users::insert(&mut tx, &other, "$b").await;
        assert!(matches!(duplicate, Err(StoreError::Conflict)), "{duplicate:?}");
        drop(tx);

        let mut tx = store.begin().await.unwrap();
        assert_eq!(users::get(&mut tx, ann.organisation, ann.id).await.unwrap(), Some(ann.clone()));
        assert_eq!(users::get(&mut tx, other.organisation, ann.id).await.unwrap(), None);
        let role = Role::Viewer;
        assert!(!users::change_role(&mut tx, other.organisation, ann.id, role).await.unwrap());
        assert!(users::change_role(&mut tx, ann.organisation, ann.id, role).await.unwrap());
        let updated_user = users::get(&mut tx, ann.organisation, ann.id).await.unwrap().unwrap();
        assert_eq!((updated_user.role, updated_user.generation), (role, 2));
    })
    .await;
}
