//! Sorts monitors topologically, so that each comes after its dependencies.

use std::collections::{BTreeMap, BTreeSet};

/// Returns the indices of `monitors`, given as `(name, dependencies)`, in dependency order.
///
/// This loops over the list, emitting each monitor whose dependencies have been emitted. If the
/// remaining monitors form a cycle, the next monitor is emitted anyway, because it can still be
/// applied if its dependencies are already stored.
pub(super) fn dependency_order(monitors: &[(&str, &[String])]) -> Vec<usize> {
    let mut children: BTreeMap<&str, Vec<usize>> =
        monitors.iter().map(|(name, _)| (*name, Vec::new())).collect();
    let mut unmet_dependencies = vec![0_usize; monitors.len()];
    for (index, (name, parents)) in monitors.iter().enumerate() {
        for parent in parents.iter().filter(|parent| parent != name) {
            if let Some(children) = children.get_mut(parent.as_str()) {
                children.push(index);
                unmet_dependencies[index] += 1;
            }
        }
    }

    let mut remaining_indices: BTreeSet<usize> = (0..monitors.len()).collect();
    let mut ready_indices: BTreeSet<usize> =
        remaining_indices.iter().copied().filter(|index| unmet_dependencies[*index] == 0).collect();
    let mut sorted_indices = Vec::new();
    loop {
        let cursor = sorted_indices.last().copied().unwrap_or(0);
        let next_index_in =
            |set: &BTreeSet<usize>| set.range(cursor..).next().or(set.first()).copied();
        let Some(index) =
            next_index_in(&ready_indices).or_else(|| next_index_in(&remaining_indices))
        else {
            return sorted_indices;
        };

        ready_indices.remove(&index);
        remaining_indices.remove(&index);
        sorted_indices.push(index);
        for child in children.remove(monitors[index].0).unwrap_or_default() {
            unmet_dependencies[child] -= 1;
            if unmet_dependencies[child] == 0 && remaining_indices.contains(&child) {
                ready_indices.insert(child);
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
    fn naive_dependency_order(monitors: &[(&str, &[String])]) -> Vec<usize> {
        let mut remaining_indices: VecDeque<usize> = (0..monitors.len()).collect();
        let mut pending_names: BTreeSet<&str> = monitors.iter().map(|(name, _)| *name).collect();
        let mut sorted_indices = Vec::new();
        while !remaining_indices.is_empty() {
            let is_ready = |index: &usize| {
                let (name, parents) = monitors[*index];
                parents
                    .iter()
                    .all(|parent| parent == name || !pending_names.contains(parent.as_str()))
            };
            remaining_indices.rotate_left(remaining_indices.iter().position(is_ready).unwrap_or(0));
            sorted_indices.extend(
                remaining_indices
                    .pop_front()
                    .inspect(|index| _ = pending_names.remove(monitors[*index].0)),
            );
        }
        sorted_indices
    }

    proptest! {
        #[test]
        fn dependency_order_matches_naive_implementation(
            monitors in prop::collection::vec(("[a-h]", prop::collection::vec("[a-i]", 0..3)), 0..10)
        ) {
            let monitors: Vec<_> =
                monitors.iter().map(|(name, parents)| (name.as_str(), parents.as_slice())).collect();
            prop_assert_eq!(dependency_order(&monitors), naive_dependency_order(&monitors));
        }
    }
}
