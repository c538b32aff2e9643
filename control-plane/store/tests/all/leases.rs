//! Tests that leases are exclusive and that fencing tokens detect a replaced holder.

use hyperverge_control_base::clock::new_id;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::leases;
use hyperverge_test_servers::back_ends::on_both;

#[tokio::test]
async fn a_lease_has_one_holder_and_a_fence_that_rises_when_it_moves() {
    on_both(async |store| {
        let (one, two) = (new_id(), new_id());
        let mut tx = store.begin().await.unwrap();
        let nil = OrganisationId::nil();
        let first = leases::acquire(&mut tx, nil, "work", one, TimeDelta::from_mins(1))
            .await
            .unwrap()
            .unwrap();
        assert_eq!(first.fence, 1);
        assert_eq!(
            leases::acquire(&mut tx, nil, "work", two, TimeDelta::from_mins(1)).await.unwrap(),
            None
        );
        assert!(
            leases::acquire(&mut tx, nil, "other", two, TimeDelta::from_mins(1))
                .await
                .unwrap()
                .is_some()
        );
        let renewed = leases::acquire(&mut tx, nil, "work", one, TimeDelta::from_mins(1))
            .await
            .unwrap()
            .unwrap();
        assert_eq!(renewed.fence, 1);
        assert!(leases::guard(&mut tx, &renewed).await.unwrap());

        leases::release(&mut tx, renewed.holder).await.unwrap();
        assert!(!leases::guard(&mut tx, &renewed).await.unwrap());
        let moved = leases::acquire(&mut tx, nil, "work", two, TimeDelta::from_mins(1))
            .await
            .unwrap()
            .unwrap();
        assert_eq!(moved.fence, 2);
        assert!(!leases::guard(&mut tx, &renewed).await.unwrap());
        assert!(leases::guard(&mut tx, &moved).await.unwrap());
        leases::release(&mut tx, renewed.holder).await.unwrap();
        assert!(leases::guard(&mut tx, &moved).await.unwrap(), "a former holder releases nothing");
    })
    .await;
}
