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
pub struct DeliveryLimits {
    pub per_page: usize,
    pub per_organisation: usize,
    pub total: usize,
}

impl DeliveryLimits {
    /// Returns the number of attempts that `page` may start. `in_flight` yields the page of each
    /// attempt in progress.
    pub fn available_slots(self, page: PageKey, in_flight: impl Iterator<Item = PageKey>) -> usize {
        let mut page_attempts = 0;
        let mut org_attempts = 0;
        let mut total_attempts = 0;
        for other in in_flight {
            page_attempts += usize::from(other == page);
            org_attempts += usize::from(other.organisation_id == page.organisation_id);
            total_attempts += 1;
        }

        let has_capacity = |new_attempts: &usize| {
            let (org_limit, total_limit) =
                match (page_attempts + new_attempts, org_attempts + new_attempts) {
                    (_, 0) => (self.per_organisation, self.total),
                    (0, _) => (self.per_organisation, self.total * 3 / 4),
                    _ => (self.per_organisation / 2, self.total / 2),
                };
            org_attempts + new_attempts < org_limit && total_attempts + new_attempts < total_limit
        };
        (0..self.per_page.saturating_sub(page_attempts)).take_while(has_capacity).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: DeliveryLimits = DeliveryLimits { per_page: 8, per_organisation: 32, total: 64 };

    fn page(organisation: u128, page: u128) -> PageKey {
        PageKey {
            organisation_id: OrganisationId::from_u128(organisation),
            page_id: StatusPageId::from_u128(page),
        }
    }

    /// Returns the in-flight attempts when every subscriber of the given pages is unresponsive.
    fn stalled_attempts(organisations: u128, pages: u128) -> Vec<PageKey> {
        let mut in_flight = Vec::new();
        for key in (0..organisations)
            .flat_map(|organisation| (0..pages).map(move |page_id| page(organisation, page_id)))
        {
            let available = LIMITS.available_slots(key, in_flight.iter().copied());
            in_flight.extend(std::iter::repeat_n(key, available));
        }
        in_flight
    }

    #[test]
    fn unresponsive_subscribers_do_not_starve_other_status_pages() {
        assert_eq!(stalled_attempts(1, 1).len(), 8);
        assert_eq!(LIMITS.available_slots(page(0, 99), stalled_attempts(1, 1).into_iter()), 8);
        assert_eq!(LIMITS.available_slots(page(0, 99), stalled_attempts(1, 15).into_iter()), 1);
    }

    #[test]
    fn unresponsive_subscribers_do_not_starve_other_organisations() {
        assert_eq!(LIMITS.available_slots(page(99, 0), stalled_attempts(1, 1_000).into_iter()), 1);
        assert_eq!(LIMITS.available_slots(page(99, 0), stalled_attempts(15, 100).into_iter()), 1);
        assert_eq!(stalled_attempts(100, 10).len(), 64);
    }
}
