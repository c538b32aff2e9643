//! Tests for the per-user list of known sign-in networks.

use crate::at;
use hyperverge_control_base::clock;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Tx, known_addresses, limits, params};
use hyperverge_test_servers::back_ends::on_both;
use std::net::{IpAddr, Ipv4Addr};

async fn account(tx: &mut Tx) -> User {
    let (organisation, id): (OrganisationId, UserId) = (clock::new_id(), clock::new_id());
    let email = format!("{}@example.com", id.as_uuid().simple());
    let user =
        User { organisation, id, email, role: Role::Editor, generation: 1, created_at: at(1) };
    users::insert(tx, &user, "$hash").await.unwrap();
    user
}

fn network(n: i64) -> Network {
    IpAddr::V4(Ipv4Addr::from_bits(u32::try_from(n).unwrap())).into()
}

async fn knows(tx: &mut Tx, user: &User, n: i64) -> bool {
    known_addresses::contains(tx, &user.email, network(n)).await.unwrap()
}

#[tokio::test]
async fn the_network_used_longest_ago_is_forgotten_first() {
    on_both(async |store| {
        let mut tx = store.begin().await.unwrap();
        let (ann, bob) = (account(&mut tx).await, account(&mut tx).await);
        let remember = async |tx: &mut Tx, user: &User, n, now| {
            known_addresses::remember(tx, user.organisation, user.id, network(n), now)
                .await
                .unwrap();
        };

        remember(&mut tx, &bob, 0, at(1)).await;
        for n in 0..limits::KNOWN_ADDRESSES {
            remember(&mut tx, &ann, n, at(n)).await;
        }
        assert!(knows(&mut tx, &ann, 0).await && knows(&mut tx, &ann, 1).await);

        remember(&mut tx, &ann, 0, at(1_000)).await;
        remember(&mut tx, &ann, 1_000, at(1_001)).await;
        assert!(knows(&mut tx, &ann, 0).await, "used again");
        assert!(!knows(&mut tx, &ann, 1).await, "the oldest");
        assert!(knows(&mut tx, &ann, 2).await && knows(&mut tx, &ann, 1_000).await);
        assert!(knows(&mut tx, &bob, 0).await && !knows(&mut tx, &bob, 2).await);
    })
    .await;
}

#[tokio::test]
async fn known_networks_end_with_the_account() {
    on_both(async |store| {
        const DELETE: &str = "DELETE FROM users WHERE organisation_id = $1 AND id = $2";
        let mut tx = store.begin().await.unwrap();
        let ann = account(&mut tx).await;
        known_addresses::remember(&mut tx, ann.organisation, ann.id, network(1), at(1))
            .await
            .unwrap();
        tx.execute(DELETE, params![ann.organisation, ann.id]).await.unwrap();
        let left = tx.fetch_all("SELECT network FROM known_addresses", params![]).await.unwrap();
        assert!(left.is_empty());
    })
    .await;
}
