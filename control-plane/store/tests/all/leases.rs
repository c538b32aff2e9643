//! Tests that leases are exclusive and that fencing tokens detect a replaced holder.

use hyperverge_control_base::clock::new_id;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::leases;
use hyperverge_test_servers::back_ends::on_both_databases;

#[tokio::test]
async fn lease_is_exclusive_and_takeover_increments_fencing_token() {
    on_both_databases(async |store| {
        let holder_a = new_id();
        let holder_b = new_id();
        let mut tx = store.begin().await.unwrap();
        let organisation_id = OrganisationId::nil();
        let first_lease =
            leases::acquire(&mut tx, organisation_id, "work", holder_a, TimeDelta::from_mins(1))
                .await
                .unwrap()
                .unwrap();
        assert_eq!(first_lease.fencing_token, 1);
        assert_eq!(
            leases::acquire(&mut tx, organisation_id, "work", holder_b, TimeDelta::from_mins(1))
                .await
                .unwrap(),
            None
        );
        assert!(
            leases::acquire(&mut tx, organisation_id, "other", holder_b, TimeDelta::from_mins(1))
                .await
                .unwrap()
                .is_some()
        );
        let renewed_lease =
            leases::acquire(&mut tx, organisation_id, "work", holder_a, TimeDelta::from_mins(1))
                .await
                .unwrap()
                .unwrap();
        assert_eq!(renewed_lease.fencing_token, 1);
        assert!(leases::lock_if_held(&mut tx, &renewed_lease).await.unwrap());

        leases::release(&mut tx, renewed_lease.holder).await.unwrap();
        assert!(!leases::lock_if_held(&mut tx, &renewed_lease).await.unwrap());
        let successor_lease =
            leases::acquire(&mut tx, organisation_id, "work", holder_b, TimeDelta::from_mins(1))
                .await
                .unwrap()
                .unwrap();
        assert_eq!(successor_lease.fencing_token, 2);
        assert!(!leases::lock_if_held(&mut tx, &renewed_lease).await.unwrap());
        assert!(leases::lock_if_held(&mut tx, &successor_lease).await.unwrap());
        leases::release(&mut tx, renewed_lease.holder).await.unwrap();
        assert!(
            leases::lock_if_held(&mut tx, &successor_lease).await.unwrap(),
            "a former holder releases nothing"
        );
    })
    .await;
}
