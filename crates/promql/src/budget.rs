//! Limits the memory of all responses together: those in flight, in use and cached, from every source (R46).
//!
//! A request never waits for memory, because it would keep its connection and its buffers meanwhile. It fails instead.
//! The more a namespace holds, the sooner its requests fail, so some memory always stays free for the others.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use autoscaler_core::{Failure, FailureClass};

/// A response that takes at most this fraction of the free memory is accepted, however much its namespace holds.
const SMALL_FRACTION: usize = 32;

const REFUSAL: &str = "large responses have used up this namespace's share of the operator's memory; select or \
    aggregate so that its metrics return fewer series";

/// The memory for responses.
#[derive(Debug)]
pub struct Budget {
    limit: usize,
    used: Mutex<Used>,
}

#[derive(Debug, Default)]
struct Used {
    total: usize,
    by_namespace: HashMap<Arc<str>, usize>,
}

/// The memory that one response takes from a [`Budget`], until it is dropped.
#[derive(Debug)]
pub struct Charge {
    budget: Arc<Budget>,
    namespace: Arc<str>,
    bytes: usize,
}

/// The body of a response, with its memory.
#[derive(Debug)]
pub struct Body {
    /// The bytes that have arrived.
    pub bytes: Vec<u8>,
    /// Their memory.
    pub charge: Charge,
}

impl Budget {
    /// Creates a budget of `limit` bytes.
    pub fn new(limit: usize) -> Arc<Self> {
        let used = Mutex::default();
        Arc::new(Self { limit, used })
    }

    /// Creates a budget that refuses nothing.
    pub fn unlimited() -> Arc<Self> {
        Self::new(usize::MAX)
    }

    /// Returns the bytes in use.
    pub fn used(&self) -> usize {
        self.lock().total
    }

    /// Returns an empty charge for a response to this namespace.
    pub fn charge(self: &Arc<Self>, namespace: &Arc<str>) -> Charge {
        Charge {
            budget: Arc::clone(self),
            namespace: Arc::clone(namespace),
            bytes: 0,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Used> {
        self.used.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns whether a request failed only for lack of memory, so that it could succeed for another namespace.
pub(crate) fn is_refusal(failure: &Failure) -> bool {
    failure.detail.as_deref() == Some(REFUSAL)
}

impl Used {
    fn of(&self, namespace: &str) -> usize {
        self.by_namespace.get(namespace).copied().unwrap_or_default()
    }
}

impl Charge {
    /// Changes the charge to `bytes`. An increase fails if the namespace would then hold more than stays free, unless
    /// the response is small.
    pub fn resize(&mut self, bytes: usize) -> Result<(), Failure> {
        if bytes == self.bytes {
            return Ok(());
        }
        let mut used = self.budget.lock();
        let total = used.total - self.bytes + bytes;
        let own = used.of(&self.namespace) - self.bytes + bytes;
        let must_stay_free = own.min(bytes.saturating_mul(SMALL_FRACTION));
        if bytes > self.bytes && total + must_stay_free > self.budget.limit {
            return Err(Failure::of(FailureClass::AnswerTooLarge).because(REFUSAL));
        }
        if own == 0 {
            used.by_namespace.remove(&self.namespace);
        } else {
            used.by_namespace.insert(Arc::clone(&self.namespace), own);
        }
        (used.total, self.bytes) = (total, bytes);
        Ok(())
    }

    /// Increases the charge, or fails as [`Self::resize`] does.
    pub fn add(&mut self, bytes: usize) -> Result<(), Failure> {
        self.resize(self.bytes + bytes)
    }

    /// Returns whether enough memory is free to cache the response. Caches get at most two thirds of the budget, and
    /// those of one namespace a quarter, so that they leave room for the responses in flight.
    pub fn may_be_cached(&self) -> bool {
        let (used, limit) = (self.budget.lock(), self.budget.limit);
        limit - used.total >= (3 * used.of(&self.namespace)).max(limit / 3)
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.resize(0).expect("only an increase can fail");
    }
}

impl Body {
    /// Creates an empty body.
    pub fn new(charge: Charge) -> Self {
        let bytes = Vec::new();
        Self { bytes, charge }
    }

    /// Appends a chunk. Fails if the body would exceed `max_bytes` or the budget.
    pub fn push(&mut self, chunk: &[u8], max_bytes: usize) -> Result<(), Failure> {
        if self.bytes.len() + chunk.len() > max_bytes {
            return Err(Failure::of(FailureClass::AnswerTooLarge));
        }
        self.charge.add(chunk.len())?;
        self.bytes.extend_from_slice(chunk);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const MIB: usize = 1 << 20;

    /// Takes charges of this size until one is refused.
    fn fill(budget: &Arc<Budget>, namespace: &str, bytes: usize) -> Vec<Charge> {
        let take = || {
            let mut charge = budget.charge(&namespace.into());
            charge.resize(bytes).ok().map(|()| charge)
        };
        std::iter::from_fn(take).collect()
    }

    #[test]
    fn r46_namespace_with_large_responses_leaves_room_for_small_ones_and_for_other_namespaces() {
        let budget = Budget::new(96 * MIB);
        let greedy = fill(&budget, "greedy", 4 * MIB);
        assert_eq!(greedy.len(), 12);
        assert_eq!(fill(&budget, "other", 4 * MIB).len(), 6);
        assert_eq!(fill(&budget, "greedy", MIB).len(), 16);
        assert!(!greedy[0].may_be_cached());
        assert!(budget.charge(&"other".into()).may_be_cached());
        insta::assert_snapshot!(budget.charge(&"a".into()).add(48 * MIB).unwrap_err().detail.unwrap());
    }

    proptest! {
        #[test]
        fn r46_charges_never_exceed_the_budget_and_return_all_of_it(
            steps in prop::collection::vec((0..8_usize, 0..400_usize), 0..200),
        ) {
            let budget = Budget::new(1_000);
            let mut charges: Vec<_> = (0..8).map(|n| budget.charge(&(n % 3).to_string().into())).collect();
            for (which, bytes) in steps {
                let before = charges[which].bytes;
                let is_accepted = charges[which].resize(bytes).is_ok();
                prop_assert!(is_accepted || bytes > before);
                prop_assert_eq!(charges[which].bytes, if is_accepted { bytes } else { before });
                prop_assert_eq!(budget.used(), charges.iter().map(|charge| charge.bytes).sum::<usize>());
                prop_assert!(budget.used() <= 1_000);
            }
            drop(charges);
            prop_assert_eq!((budget.used(), budget.lock().by_namespace.len()), (0, 0));
        }
    }
}
