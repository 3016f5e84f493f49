//! Describes the load of `spec.queue` in jobs and seconds (R39).

use crate::Quantity;
use crate::queue::QueueLoad;

const ONE: Quantity = Quantity::from_units(1);

/// Describes the jobs and their slots, such as "12 jobs run and 600 wait; at 0.4 s each, they need 16 slots".
pub(super) fn load(load: &QueueLoad) -> String {
    let mut jobs = jobs(load);
    if load.slots == Quantity::ZERO {
        return jobs;
    }
    if let Some(completed) = load.completed.filter(|completed| *completed > Quantity::ZERO)
        && load.running.max(load.waiting) == Some(Quantity::ZERO)
    {
        return format!("{jobs}, but {} per second", counted(completed, "ends", "end"));
    }
    if load.has_no_progress() {
        jobs.push_str(", and no job has ended recently");
    }
    let Some(seconds) = load.job_seconds else {
        return format!("{jobs}; their duration is unknown, so each gets a slot");
    };
    let assumed = if load.is_duration_assumed { "an assumed " } else { "" };
    // Rounding 1.04 slots to 1 would contradict the two replicas that they need.
    let mut needed = load.slots;
    if needed > ONE {
        let tenth = Quantity::from_millis(100).nanos();
        let step = if needed < Quantity::from_units(100) {
            tenth
        } else {
            ONE.nanos()
        };
        needed = Quantity::from_nanos(needed.nanos().saturating_add(step - 1) / step * step);
    }
    let each = format!("{assumed}{}", number(seconds));
    if seconds >= Quantity::from_units(load.policy.drain.get().into()) {
        let slots = number(needed);
        return format!("{jobs}; at {each} s each, longer than drainSeconds, each needs its own slot ({slots} in all)");
    }
    let slots = counted(needed, "slot", "slots");
    format!("{jobs}; at {each} s each, they need {slots}")
}

/// Describes the load of a target that stays at zero replicas.
pub(super) fn asleep(load: &QueueLoad) -> String {
    if load.policy.activation == Quantity::ZERO {
        return format!("{}, and the next job wakes the target", jobs(load));
    }
    let above = number(load.policy.activation);
    format!("{}, and more than {above} waiting jobs wake the target", jobs(load))
}

/// Formats the jobs for the TARGETS column, such as `600 waiting/12 running`.
pub(super) fn target(load: &QueueLoad) -> String {
    let waiting = load.waiting.map_or("<unknown>".to_owned(), number);
    match (load.running, load.arrivals) {
        (Some(running), _) => format!("{waiting} waiting/{} running", number(running)),
        (None, Some(arrivals)) => format!("{waiting} waiting/{} per second", number(arrivals)),
        (None, None) => format!("{waiting} waiting"),
    }
}

fn jobs(load: &QueueLoad) -> String {
    let flow = match (load.running, load.arrivals) {
        (Some(running), _) => Some(counted(running, "job runs", "jobs run")),
        (None, Some(arrivals)) => Some(counted(arrivals, "job arrives", "jobs arrive") + " per second"),
        (None, None) => None,
    };
    match (flow, load.waiting) {
        (Some(flow), Some(waiting)) => format!("{flow} and {}", counted(waiting, "waits", "wait")),
        (Some(flow), None) => flow,
        (None, Some(waiting)) => counted(waiting, "job waits", "jobs wait"),
        (None, None) => "jobs have just ended".to_owned(),
    }
}

fn counted(amount: Quantity, singular: &str, plural: &str) -> String {
    let number = number(amount);
    format!("{number} {}", if number == "1" { singular } else { plural })
}

/// Formats a decimal number with at least two significant digits. A quantity's `400m` would read as minutes.
fn number(amount: Quantity) -> String {
    if amount >= Quantity::from_units(100) {
        return format!("{:.0}", amount.as_f64());
    }
    let mut decimals = 1;
    let mut limit = ONE.nanos();
    while amount.nanos() < limit && decimals < 9 {
        decimals += 1;
        limit /= 10;
    }
    let text = format!("{:.decimals$}", amount.as_f64());
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}
