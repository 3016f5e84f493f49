//! The pod states and per-pod loads of `Pods` cases.
//!
//! Loads are generated for every pod that can exist, and for one that never does. `target_controller` decides which
//! pods exist when the loads are read.

use std::fmt;

use jiff::SignedDuration;

use crate::suites::side_by_side::random::Random;
use crate::suites::side_by_side::series::Sample;

/// The state of a pod as the HPA sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PodState {
    /// No pod with this name exists.
    Gone,
    Pending,
    Running,
    Succeeded,
    Failed,
    Terminating,
}

impl PodState {
    /// Returns `status.phase`. A terminating pod keeps the phase `Running`.
    pub(crate) const fn phase(self) -> &'static str {
        match self {
            Self::Gone | Self::Running | Self::Terminating => "Running",
            Self::Pending => "Pending",
            Self::Succeeded => "Succeeded",
            Self::Failed => "Failed",
        }
    }

    /// Returns whether the pod has ended. `Succeeded` is only injected as a fault, so it does not count.
    pub(crate) const fn is_over(self) -> bool {
        match self {
            Self::Gone | Self::Failed | Self::Terminating => true,
            Self::Pending | Self::Running | Self::Succeeded => false,
        }
    }
}

/// The pods of a target at one time.
#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct Pods {
    pub(crate) ready: u32,
    /// The state of each pod by index. Empty unless the case has a Pods metric.
    pub(crate) states: Vec<PodState>,
}

impl Pods {
    /// Returns `ready` Ready pods without individual states.
    pub(crate) const fn ready(ready: u32) -> Self {
        let states = Vec::new();
        Self { ready, states }
    }

    /// Returns pods in these states. The running ones are Ready.
    pub(crate) fn each(states: &[PodState]) -> Self {
        let running = states.iter().filter(|state| **state == PodState::Running).count();
        Self {
            ready: u32::try_from(running).expect("a few pods"),
            states: states.to_vec(),
        }
    }
}

impl fmt::Debug for Pods {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} ready", self.ready)?;
        self.states.iter().try_for_each(|state| write!(formatter, " {state:?}"))
    }
}

/// The load of one pod at one reading.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PodLoad {
    /// The pod's index.
    pub(crate) pod: u32,
    /// The load, in thousandths of the target.
    pub(crate) load: i64,
    /// Whether the sample's range begins before the pod started. The HPA does not check this.
    pub(crate) young: bool,
}

impl PodLoad {
    /// Returns the sample's range, which exceeds the pod's age if the sample is young.
    pub(crate) const fn range(&self) -> SignedDuration {
        if self.young {
            SignedDuration::from_hours(2)
        } else {
            SignedDuration::from_mins(1)
        }
    }
}

/// The way in which the pods of one case start, end and fail.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PodBehavior {
    /// The state that surplus pods enter.
    pub(crate) ending: PodState,
    /// Whether new pods are Pending for a while.
    pub(crate) slow_start: bool,
    /// The probability, in percent, that one pod changes state in an idle period.
    pub(crate) accidents: i64,
}

impl PodBehavior {
    pub(crate) fn draw(random: &mut Random) -> Self {
        Self {
            ending: random.pick(&[PodState::Failed, PodState::Failed, PodState::Terminating]),
            slow_start: random.percent(35),
            accidents: random.pick(&[0, 0, 25, 60]),
        }
    }
}

/// The kind of sample that a pod has at a reading.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SampleKind {
    Measured,
    Missing,
    Young,
}

/// The generator state of one pod's samples.
struct Member {
    /// The pod's load, in thousandths of the mean load.
    weight: i64,
    kind: SampleKind,
    /// The number of further readings with the current kind of sample.
    readings: i64,
}

/// Generates the loads of pods 0 to `max` for each sample, with the sample as their mean. Pod `max` does not belong to
/// the target.
pub(crate) fn draw(random: &mut Random, samples: &[Sample], max: u32) -> Vec<Vec<PodLoad>> {
    let skewed = random.percent(50);
    let (missing, young) = (random.pick(&[0, 0, 3, 8]), random.pick(&[0, 0, 0, 6]));
    let foreign = random.percent(20);
    let mut member = |_| Member {
        weight: if skewed { random.between(300, 1700) } else { 1000 },
        kind: SampleKind::Measured,
        readings: 0,
    };
    let mut members: Vec<Member> = (0..=max).map(&mut member).collect();
    if !foreign {
        let stranger = members.last_mut().expect("the list is not empty");
        (stranger.kind, stranger.readings) = (SampleKind::Missing, i64::MAX);
    }
    let mut reading = |sample: &Sample| {
        let mean = sample.number().unwrap_or(0);
        let mut loads = Vec::new();
        for (pod, member) in (0..).zip(&mut members) {
            member.advance(random, missing, young);
            let percent = match member.kind {
                SampleKind::Missing => continue,
                SampleKind::Measured => 100,
                // A young pod mostly reads low, because its range includes time before it started.
                SampleKind::Young => random.pick(&[10, 40, 80, 100]),
            };
            loads.push(PodLoad {
                pod,
                load: mean * member.weight / 1000 * percent / 100,
                young: member.kind == SampleKind::Young,
            });
        }
        loads
    };
    samples.iter().map(&mut reading).collect()
}

impl Member {
    fn advance(&mut self, random: &mut Random, missing: i64, young: i64) {
        if self.readings > 0 {
            self.readings -= 1;
            return;
        }
        self.kind = match random.between(0, 99) {
            lot if lot < missing => SampleKind::Missing,
            lot if lot < missing + young => SampleKind::Young,
            _ => SampleKind::Measured,
        };
        self.readings = match self.kind {
            SampleKind::Measured => 0,
            SampleKind::Missing | SampleKind::Young => random.between(0, 4),
        };
    }
}
