//! Unit tests of the rules M1 to M26. Each test builds the result of a membership check directly.

mod after_leave;
mod agreement;
mod claims;
mod external_changes;
mod fixtures;
mod forgetting;
mod join;
mod leave;
mod left_behind;
mod lost_record;
mod removal;
mod sizes;
mod waits;
mod words;

/// Returns a new leave from three members to two.
pub(super) fn a_leave() -> super::Operation {
    fixtures::begun(&fixtures::world(3, 2))
}
