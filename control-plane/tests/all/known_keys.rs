//! Tests that an installation has exactly one set of keys, whichever process starts first.

use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_plane::startup::known_keys;
use hyperverge_control_store::key_fingerprints::KeyMismatch;
use hyperverge_test_servers::back_ends::on_both;

#[tokio::test]
async fn replica_with_other_keys_names_the_differing_key() {
    on_both(async |store| {
        let ours = Keys::generate(&mut clock::rng());
        known_keys::require_known(&store, &ours).await.unwrap();
        known_keys::require_known(&store, &ours).await.unwrap();
        let others = Keys::generate(&mut clock::rng());
        let refused = known_keys::require_known(&store, &others).await.unwrap_err();
        assert!(matches!(refused, KeyMismatch::WrongKey { name: "link", .. }), "{refused}");
        known_keys::require_known(&store, &ours).await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn of_two_that_start_at_once_with_different_keys_one_is_refused() {
    on_both(async |store| {
        let [a, b] = [(); 2].map(|()| Keys::generate(&mut clock::rng()));
        let (first, second) = tokio::join!(
            known_keys::require_known(&store, &a),
            known_keys::require_known(&store, &b)
        );
        assert_ne!(first.is_ok(), second.is_ok(), "{first:?} {second:?}");
        let winner = if first.is_ok() { &a } else { &b };
        known_keys::require_known(&store, winner).await.unwrap();
    })
    .await;
}
