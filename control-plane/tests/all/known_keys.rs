//! Tests that an installation has exactly one set of keys, whichever process starts first.

use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_plane::startup::known_keys;
use hyperverge_control_store::key_fingerprints::KeyMismatch;
use hyperverge_test_servers::back_ends::on_both_databases;

#[tokio::test]
async fn key_mismatch_error_identifies_key() {
    on_both_databases(async |store| {
        let keys = Keys::generate(&mut clock::rng());
        known_keys::register_or_verify(&store, &keys).await.unwrap();
        known_keys::register_or_verify(&store, &keys).await.unwrap();
        let other_keys = Keys::generate(&mut clock::rng());
        let error = known_keys::register_or_verify(&store, &other_keys).await.unwrap_err();
        assert!(matches!(error, KeyMismatch::WrongKey { name: "link", .. }), "{error}");
        known_keys::register_or_verify(&store, &keys).await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn only_one_of_two_concurrent_startups_with_different_keys_succeeds() {
    on_both_databases(async |store| {
        let [a, b] = [(); 2].map(|()| Keys::generate(&mut clock::rng()));
        let (first, second) = tokio::join!(
            known_keys::register_or_verify(&store, &a),
            known_keys::register_or_verify(&store, &b)
        );
        assert_ne!(first.is_ok(), second.is_ok(), "{first:?} {second:?}");
        let winner = if first.is_ok() { &a } else { &b };
        known_keys::register_or_verify(&store, winner).await.unwrap();
    })
    .await;
}
