//! Tests that splitting a large plan into batches doesn't change its decisions.

use crate::paging::{NOW, any_candidate, down, id, quiet_group};
use hyperverge_control_core::ids::GroupId;
use hyperverge_control_core::paging::{Group, Input, LaterParts, plan};
use proptest::prelude::*;
use std::collections::BTreeSet;

#[test]
fn unrelated_outage_comes_first_and_groups_stay_together() {
    let group = |number: u128| {
        let mut group =
            Group { id: GroupId::from_u128(100 + number), quiet: false, ..quiet_group(1) };
        group.cause.value = format!("host-{number}");
        group
    };
    let hosts = [0, 1, 0, 1, 2, 2, 2, 2, 2, 9];
    let candidates = (0..).zip(hosts).map(|(number, host)| down(number, &format!("host-{host}")));
    let groups = (0..3).map(group).collect();
    let input = Input { candidates: candidates.collect(), groups, ..Input::default() };
    let whole = plan(&input, NOW);
    assert_eq!(LaterParts::new(&input, &whole, 9, NOW), LaterParts::default());

    let later = LaterParts::new(&input, &whole, 3, NOW);
    let numbers = later.parts.iter().map(|part| Vec::from_iter(part.iter().map(|it| it.as_u128())));
    assert_eq!(Vec::from_iter(numbers), [vec![0, 2], vec![1, 3], vec![4, 5, 6], vec![7, 8]]);
    let (_, first) = later.first(input, NOW);
    assert_eq!((first.sends[0].incident_id, first.sends.len(), first.joins.len()), (id(9), 1, 0));
}

proptest! {
    #[test]
    fn parts_together_are_the_plan(
        all in prop::collection::vec((any_candidate(), any::<bool>()), 0..24),
        unresolved in 0u32..3, quiet: bool, size in 1usize..4,
    ) {
        let (mut seen, mut candidates) = (BTreeSet::new(), Vec::new());
        for (mut one, has_parents) in all {
            one.parents.retain(|_| has_parents);
            candidates.extend(seen.insert(one.incident_id).then_some(one));
        }
        let mut group = Group { id: GroupId::from_u128(1_000), quiet, ..quiet_group(unresolved) };
        group.cause.value = "host-1.example".into();
        let input = Input { candidates, groups: vec![group], ..Input::default() };
        let whole = plan(&input, NOW);
        let later = LaterParts::new(&input, &whole, size, NOW);
        let (_, mut first) = later.first(input.clone(), NOW);
        let closes = std::mem::take(&mut first.closes);
        prop_assert!(closes.iter().all(|group| whole.closes.contains(group)));
        prop_assert!(later.parts.iter().all(|part| part.len() <= size));
        let is_later = |id: &_| later.parts.iter().any(|part| part.contains(id));
        prop_assert_eq!(first, whole.about_those(&|id| !is_later(id)));
        prop_assert!(whole.about_those(&is_later).forms.is_empty());
    }
}
