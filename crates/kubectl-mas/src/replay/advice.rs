//! Finds what is wrong with an autoscaler, and searches for better settings.

pub(super) mod caveats;
pub(super) mod change;
pub(super) mod diagnosis;
pub(super) mod first_run;
pub(super) mod holdout;
pub(super) mod patch;
pub(super) mod suggest;
pub(super) mod total_load;
pub(super) mod trial;
