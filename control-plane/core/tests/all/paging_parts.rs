//! Tests that splitting a large plan into batches doesn't change its decisions.

use crate::paging::{NOW, any_candidate, down_candidate, id, low_priority_group};
use hyperverge_control_core::ids::GroupId;
use hyperverge_control_core::paging::{DeferredBatches, Group, Input, plan};
use proptest::prelude::*;
use std::collections::BTreeSet;

#[test]
fn notification_batching_sends_ungrouped_outage_first() {
    let group = |number: u128| {
        let mut group = Group {
            id: GroupId::from_u128(100 + number),
            is_low_priority: false,
            ..low_priority_group(1)
        };
        group.cause.value = format!("host-{number}");
        group
    };
    let hosts = [0, 1, 0, 1, 2, 2, 2, 2, 2, 9];
    let candidates =
        (0..).zip(hosts).map(|(number, host)| down_candidate(number, &format!("host-{host}")));
    let groups = (0..3).map(group).collect();
    let input = Input { candidates: candidates.collect(), groups, ..Input::default() };
    let full_plan = plan(&input, NOW);
    assert_eq!(DeferredBatches::new(&input, &full_plan, 9, NOW), DeferredBatches::default());

    let deferred_batches = DeferredBatches::new(&input, &full_plan, 3, NOW);
    let numbers = deferred_batches
        .batches
        .iter()
        .map(|batch| Vec::from_iter(batch.iter().map(|incident_id| incident_id.as_u128())));
    assert_eq!(Vec::from_iter(numbers), [vec![0, 2], vec![1, 3], vec![4, 5, 6], vec![7, 8]]);
    let (_, first_plan) = deferred_batches.plan_first_batch(input, NOW);
    assert_eq!(
        (
            first_plan.announcements[0].incident_id,
            first_plan.announcements.len(),
            first_plan.joins.len()
        ),
        (id(9), 1, 0)
    );
}

proptest! {
    #[test]
    fn batching_does_not_change_notification_decisions(
        generated in prop::collection::vec((any_candidate(), any::<bool>()), 0..24),
        unresolved in 0u32..3, quiet: bool, size in 1usize..4,
    ) {
        let (mut seen_ids, mut candidates) = (BTreeSet::new(), Vec::new());
        for (mut candidate, has_parents) in generated {
            candidate.parents.retain(|_| has_parents);
            candidates.extend(seen_ids.insert(candidate.incident_id).then_some(candidate));
        }
        let mut group = Group { id: GroupId::from_u128(1_000), is_low_priority: quiet, ..low_priority_group(unresolved) };
        group.cause.value = "host-1.example".into();
        let input = Input { candidates, groups: vec![group], ..Input::default() };
        let full_plan = plan(&input, NOW);
        let deferred = DeferredBatches::new(&input, &full_plan, size, NOW);
        let (_, mut first_plan) = deferred.plan_first_batch(input.clone(), NOW);
        let closed_groups = std::mem::take(&mut first_plan.closed_groups);
        prop_assert!(closed_groups.iter().all(|group| full_plan.closed_groups.contains(group)));
        prop_assert!(deferred.batches.iter().all(|batch| batch.len() <= size));
        let is_deferred = |id: &_| deferred.batches.iter().any(|batch| batch.contains(id));
        prop_assert_eq!(first_plan, full_plan.filter_incidents(&|id| !is_deferred(id)));
        prop_assert!(full_plan.filter_incidents(&is_deferred).new_groups.is_empty());
    }
}
