//! Sorts monitors topologically, so that each comes after its dependencies.

use std::collections::{BTreeMap, BTreeSet};

/// Returns the indices of `monitors`, given as `(name, dependencies)`, in dependency order.
///
/// This cycles through the list, emitting each monitor whose dependencies have been emitted. If the
/// remaining monitors form a cycle, the next one is emitted anyway, which can be applied if its
/// dependencies are already stored.
pub(super) fn parents_first(monitors: &[(&str, &[String])]) -> Vec<usize> {
    let mut children: BTreeMap<&str, Vec<usize>> =
        monitors.iter().map(|(name, _)| (*name, Vec::new())).collect();
    let mut missing = vec![0_usize; monitors.len()];
    for (index, (name, parents)) in monitors.iter().enumerate() {
        for parent in parents.iter().filter(|parent| parent != name) {
            if let Some(children) = children.get_mut(parent.as_str()) {
                children.push(index);
                missing[index] += 1;
            }
        }
    }

    let mut rest: BTreeSet<usize> = (0..monitors.len()).collect();
    let mut ready: BTreeSet<usize> =
        rest.iter().copied().filter(|one| missing[*one] == 0).collect();
    let mut ordered = Vec::new();
    loop {
        let from = ordered.last().copied().unwrap_or(0);
        let next = |set: &BTreeSet<usize>| set.range(from..).next().or(set.first()).copied();
        let Some(index) = next(&ready).or_else(|| next(&rest)) else { return ordered };

        ready.remove(&index);
        rest.remove(&index);
        ordered.push(index);
        for child in children.remove(monitors[index].0).unwrap_or_default() {
            missing[child] -= 1;
            if missing[child] == 0 && rest.contains(&child) {
                ready.insert(child);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::VecDeque;

    /// A quadratic-time reference implementation of `dependency_order`.
    fn by_rotation(monitors: &[(&str, &[String])]) -> Vec<usize> {
        let mut rest: VecDeque<usize> = (0..monitors.len()).collect();
        let mut open: BTreeSet<&str> = monitors.iter().map(|(name, _)| *name).collect();
        let mut ordered = Vec::new();
        while !rest.is_empty() {
            let is_ready = |index: &usize| {
                let (name, parents) = monitors[*index];
                parents.iter().all(|parent| parent == name || !open.contains(parent.as_str()))
            };
            rest.rotate_left(rest.iter().position(is_ready).unwrap_or(0));
            ordered.extend(rest.pop_front().inspect(|index| _ = open.remove(monitors[*index].0)));
        }
        ordered
    }

    proptest! {
        #[test]
        fn order_equals_brute_force(
            monitors in prop::collection::vec(("[a-h]", prop::collection::vec("[a-i]", 0..3)), 0..10)
        ) {
            let monitors: Vec<_> =
                monitors.iter().map(|(name, parents)| (name.as_str(), parents.as_slice())).collect();
            prop_assert_eq!(parents_first(&monitors), by_rotation(&monitors));
        }
    }
}
