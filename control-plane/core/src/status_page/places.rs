//! Shares the concurrency limit for subscriber deliveries fairly between pages and organisations.
//!
//! An unresponsive subscriber occupies a slot until the attempt times out. Busy pages may therefore
//! use only some of the slots, and the rest are reserved for the first attempt from another page or
//! organisation.

use crate::ids::{OrganisationId, StatusPageId};

/// Identifies a status page and its organisation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageKey {
    pub organisation_id: OrganisationId,
    pub page_id: StatusPageId,
}

/// Limits on the number of concurrent delivery attempts.
#[derive(Debug, Clone, Copy)]
pub struct Places {
    pub page: usize,
    pub organisation: usize,
    pub total: usize,
}

impl Places {
    /// Returns the number of attempts that `page` may start. `in_flight` yields the page of each
    /// attempt in progress.
    pub fn free(self, page: PageKey, running: impl Iterator<Item = PageKey>) -> usize {
        let (mut own, mut organisation, mut total) = (0, 0, 0);
        for other in running {
            own += usize::from(other == page);
            organisation += usize::from(other.organisation_id == page.organisation_id);
            total += 1;
        }

        let fits = |more: &usize| {
            let (for_organisation, for_all) = match (own + more, organisation + more) {
                (_, 0) => (self.organisation, self.total),
                (0, _) => (self.organisation, self.total * 3 / 4),
                _ => (self.organisation / 2, self.total / 2),
            };
            organisation + more < for_organisation && total + more < for_all
        };
        (0..self.page.saturating_sub(own)).take_while(fits).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLACES: Places = Places { page: 8, organisation: 32, total: 64 };

    fn page(organisation: u128, page: u128) -> PageKey {
        PageKey {
            organisation_id: OrganisationId::from_u128(organisation),
            page_id: StatusPageId::from_u128(page),
        }
    }

    /// Returns the in-flight attempts when every subscriber of the given pages is unresponsive.
    fn hanging(organisations: u128, pages: u128) -> Vec<PageKey> {
        let mut running = Vec::new();
        for one in (0..organisations).flat_map(|of| (0..pages).map(move |it| page(of, it))) {
            let free = PLACES.free(one, running.iter().copied());
            running.extend(std::iter::repeat_n(one, free));
        }
        running
    }

    #[test]
    fn hanging_pages_leave_a_place_for_another_page() {
        assert_eq!(hanging(1, 1).len(), 8);
        assert_eq!(PLACES.free(page(0, 99), hanging(1, 1).into_iter()), 8);
        assert_eq!(PLACES.free(page(0, 99), hanging(1, 15).into_iter()), 1);
    }

    #[test]
    fn hanging_organisations_leave_a_place_for_another() {
        assert_eq!(PLACES.free(page(99, 0), hanging(1, 1_000).into_iter()), 1);
        assert_eq!(PLACES.free(page(99, 0), hanging(15, 100).into_iter()), 1);
        assert_eq!(hanging(100, 10).len(), 64);
    }
}
