//! `make bench OF=reaction`: the README's autoscaler at real speed, with a real Prometheus that scrapes each pod.
//!
//! Each run has its own Deployment, and all runs are concurrent. A run follows a timetable, because it must outlast the
//! real ranges, windows and cooldowns. Its recorded replica counts are checked at the end.

mod disturbed;
mod monitored;
mod service;
mod spike;
