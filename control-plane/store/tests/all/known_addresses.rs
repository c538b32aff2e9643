//! Tests for the per-user list of known sign-in networks.

use crate::at;
use hyperverge_control_base::clock;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Tx, known_addresses, limits, params};
use hyperverge_test_servers::back_ends::on_both_databases;
use std::net::{IpAddr, Ipv4Addr};

async fn insert_user(tx: &mut Tx) -> User {
    let organisation: OrganisationId = clock::new_id();
    let id: UserId = clock::new_id();
    let email = format!("{}@example.com", id.as_uuid().simple());
    let user =
        User { organisation, id, email, role: Role::Editor, generation: 1, created_at: at(1) };
    users::insert(tx, &user, "$hash").await.unwrap();
    user
}

fn network(n: i64) -> Network {
    IpAddr::V4(Ipv4Addr::from_bits(u32::try_from(n).unwrap())).into()
}

async fn is_known_network(tx: &mut Tx, user: &User, n: i64) -> bool {
    known_addresses::contains(tx, &user.email, network(n)).await.unwrap()
}

#[tokio::test]
async fn least_recently_used_network_is_evicted_first() {
    on_both_databases(async |store| {
        let mut tx = store.begin().await.unwrap();
        let ann = insert_user(&mut tx).await;
        let bob = insert_user(&mut tx).await;
        let sign_in = async |tx: &mut Tx, user: &User, n, now| {
            known_addresses::record_sign_in(tx, user.organisation, user.id, network(n), now)
                .await
                .unwrap();
        };

        sign_in(&mut tx, &bob, 0, at(1)).await;
        for n in 0..limits::MAX_KNOWN_NETWORKS {
            sign_in(&mut tx, &ann, n, at(n)).await;
        }
        assert!(
            is_known_network(&mut tx, &ann, 0).await && is_known_network(&mut tx, &ann, 1).await
        );

        sign_in(&mut tx, &ann, 0, at(1_000)).await;
        sign_in(&mut tx, &ann, 1_000, at(1_001)).await;
        assert!(is_known_network(&mut tx, &ann, 0).await, "used again");
        assert!(!is_known_network(&mut tx, &ann, 1).await, "the oldest");
        assert!(
            is_known_network(&mut tx, &ann, 2).await
                && is_known_network(&mut tx, &ann, 1_000).await
        );
        assert!(
            is_known_network(&mut tx, &bob, 0).await && !is_known_network(&mut tx, &bob, 2).await
        );
    })
    .await;
}

#[tokio::test]
async fn deleting_user_removes_known_networks() {
    on_both_databases(async |store| {
        const DELETE: &str = "DELETE FROM users WHERE organisation_id = $1 AND id = $2";
        let mut tx = store.begin().await.unwrap();
        let ann = insert_user(&mut tx).await;
        known_addresses::record_sign_in(&mut tx, ann.organisation, ann.id, network(1), at(1))
            .await
            .unwrap();
        tx.execute(DELETE, params![ann.organisation, ann.id]).await.unwrap();
        let remaining =
            tx.fetch_all("SELECT network FROM known_addresses", params![]).await.unwrap();
        assert!(remaining.is_empty());
    })
    .await;
}
