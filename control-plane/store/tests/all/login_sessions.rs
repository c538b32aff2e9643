//! Tests for single-use refresh tokens and token family revocation.

use crate::at;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::login_sessions::{self, LoginSession, Redemption};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Store, Tx, retention};
use hyperverge_test_servers::back_ends::on_both_databases;

const NOW: Timestamp = at(1_000);
const EXPIRES_AT: Timestamp = at(2_000);

async fn create_session(tx: &mut Tx) -> LoginSession {
    let organisation: OrganisationId = clock::new_id();
    let id: UserId = clock::new_id();
    let email = format!("{}@example.com", id.as_uuid().simple());
    let user =
        User { organisation, id, email, role: Role::Editor, generation: 3, created_at: at(1) };
    users::insert(tx, &user, "$hash").await.unwrap();
    let session = LoginSession {
        organisation,
        id: clock::new_id(),
        family: clock::new_id(),
        user: id,
        generation: 3,
        created_at: NOW,
        expires_at: EXPIRES_AT,
        used_at: None,
        revoked_at: None,
        client: None,
    };

    login_sessions::insert(tx, &session, token_hash(&session)).await.unwrap();
    session
}

fn token_hash(session: &LoginSession) -> Vec<u8> {
    [session.id.as_bytes().as_slice(), &[0; 16]].concat()
}

async fn redeem(store: Store, hash: Vec<u8>, now: Timestamp) -> Redemption {
    let mut tx = store.begin().await.unwrap();
    let outcome = login_sessions::redeem(&mut tx, hash, now).await.unwrap();
    tx.commit().await.unwrap();
    outcome
}

#[tokio::test]
async fn concurrent_token_refreshes_succeed_only_once() {
    on_both_databases(async |store| {
        let mut tx = store.begin().await.unwrap();
        let session = create_session(&mut tx).await;
        tx.commit().await.unwrap();
        let requests = (0..6)
            .map(|_| redeem(store.clone(), token_hash(&session), NOW + TimeDelta::from_millis(1)));
        let outcomes = futures_util::future::join_all(requests).await;
        let accepted_count =
            outcomes.iter().filter(|outcome| matches!(outcome, Redemption::Accepted(_))).count();
        let reused_count =
            outcomes.iter().filter(|outcome| matches!(outcome, Redemption::Reused(_))).count();
        assert_eq!((accepted_count, reused_count), (1, 5), "{outcomes:?}");
    })
    .await;
}

#[tokio::test]
async fn expired_revoked_and_unknown_tokens_are_rejected() {
    on_both_databases(async |store| {
        let mut tx = store.begin().await.unwrap();
        let expiring_session = create_session(&mut tx).await;
        let revoked_session = create_session(&mut tx).await;
        login_sessions::revoke_family(
            &mut tx,
            revoked_session.organisation,
            revoked_session.family,
            NOW,
        )
        .await
        .unwrap();
        tx.commit().await.unwrap();
        assert_eq!(
            redeem(store.clone(), token_hash(&expiring_session), EXPIRES_AT).await,
            Redemption::Rejected
        );
        assert_eq!(
            redeem(store.clone(), token_hash(&revoked_session), NOW).await,
            Redemption::Rejected
        );
        assert_eq!(redeem(store.clone(), vec![9; 32], NOW).await, Redemption::Rejected);
        assert!(matches!(
            redeem(store.clone(), token_hash(&expiring_session), NOW).await,
            Redemption::Accepted(_)
        ));
    })
    .await;
}

#[tokio::test]
async fn session_is_scoped_to_user_and_valid_until_revoked() {
    on_both_databases(async |store| {
        let mut tx = store.begin().await.unwrap();
        let session = create_session(&mut tx).await;
        let other_session = create_session(&mut tx).await;
        let LoginSession { organisation, user, family, .. } = session;
        let access = login_sessions::validate_session(&mut tx, organisation, user, family).await;
        assert_eq!(access.unwrap(), Some((Role::Editor, 3)));

        for (organisation, user, family) in [
            (other_session.organisation, user, family),
            (organisation, other_session.user, family),
            (organisation, user, other_session.family),
        ] {
            let access =
                login_sessions::validate_session(&mut tx, organisation, user, family).await;
            assert_eq!(access.unwrap(), None);
        }

        login_sessions::revoke_family(&mut tx, other_session.organisation, family, NOW)
            .await
            .unwrap();
        let access = login_sessions::validate_session(&mut tx, organisation, user, family).await;
        assert!(access.unwrap().is_some(), "another organisation cannot end it");
        login_sessions::revoke_family(&mut tx, organisation, family, NOW).await.unwrap();
        let access = login_sessions::validate_session(&mut tx, organisation, user, family).await;
        assert_eq!(access.unwrap(), None);

        let rule = retention::find_rule("sessions").unwrap();
        assert_eq!(
            retention::delete_expired(&mut tx, rule, EXPIRES_AT + TimeDelta::MILLISECOND, 10)
                .await
                .unwrap(),
            2
        );
    })
    .await;
}
