//! Replicas that were Ready once and are not any more: under an overload that fails their probes only more of them help (R8).
//!
//! Not a part of [`History::encode`](super::History::encode), whose form older versions read too.

use jiff::{SignedDuration, Timestamp};

use crate::Replicas;

const VERSION: &str = "1";

/// More steps than this are merged: what they have lost then counts later.
const CAPACITY: usize = 8;

/// How many replicas of one pod template were Ready at the same time, and how many of them are not.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Readiness {
    /// What the pod template is known by.
    template: String,
    /// The most that were Ready at the same time.
    most: Replicas,
    /// Since when at least so many of them are not: the fewest first, which is the longest ago.
    missing: Vec<(Replicas, Timestamp)>,
}

impl Readiness {
    /// So many of the replicas are Ready now. Pods of another template have never been.
    pub fn observe(&mut self, template: &str, ready: Replicas, replicas: Replicas, now: Timestamp) {
        if self.template != template {
            *self = Self {
                template: template.to_owned(),
                ..Self::default()
            };
        }
        // A surge is not capacity, and what was removed is not lost.
        self.most = self.most.max(ready).min(replicas);
        let missing = Replicas::new(self.most.get().saturating_sub(ready.get()));
        let fewer = self.missing.partition_point(|(count, _)| *count < missing);
        let since = self.missing.drain(fewer..).next().map_or(now, |(_, since)| since);
        if missing > Replicas::ZERO {
            self.missing.push((missing, since));
        }
        if self.missing.len() > CAPACITY {
            self.missing.remove(0);
        }
    }

    /// How many have been missing for longer than that.
    pub fn lost(&self, longer_than: SignedDuration, now: Timestamp) -> Replicas {
        let mut missing = self.missing.iter().rev();
        let lost = missing.find(|(_, since)| now.duration_since(*since) > longer_than);
        lost.map_or(Replicas::ZERO, |(count, _)| *count)
    }

    /// Returns how many replicas turned unready within a time and still are, and when the last of them did.
    pub fn turned_unready(&self, within: SignedDuration, now: Timestamp) -> Option<(Replicas, Timestamp)> {
        let (missing, since) = self.missing.last()?;
        let recent = missing.get().saturating_sub(self.lost(within, now).get());
        (recent > 0).then_some((Replicas::new(recent), *since))
    }

    /// Whoever takes over does not know what was Ready meanwhile: nothing is missing for longer than since now (R16).
    pub fn interrupted(&mut self, now: Timestamp) {
        let missing = self.missing.pop();
        self.missing = missing.map(|(count, _)| (count, now)).into_iter().collect();
    }

    /// The text for `status.readiness`.
    pub fn encode(&self) -> String {
        let missing = self.missing.iter();
        let missing = missing.map(|(count, since)| format!(" {count}@{}", since.as_millisecond()));
        let missing: String = missing.collect();
        format!("{VERSION} {} {}{missing}", self.most, self.template)
    }

    /// Reads a stored text back; what makes no sense is forgotten, and nothing counts as lost.
    pub fn decode(text: &str) -> Self {
        Self::read(text).unwrap_or_default()
    }

    fn read(text: &str) -> Option<Self> {
        let mut words = text.split_ascii_whitespace();
        if words.next()? != VERSION {
            return None;
        }
        let count = |text: &str| text.parse().ok().map(Replicas::new);
        let most = count(words.next()?)?;
        let template = words.next()?.to_owned();
        let missing = words.map(|word| {
            let (missing, since) = word.split_once('@')?;
            Some((count(missing)?, Timestamp::from_millisecond(since.parse().ok()?).ok()?))
        });
        Some(Self {
            most,
            template,
            missing: missing.collect::<Option<_>>()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const T: SignedDuration = SignedDuration::from_mins(2);

    fn at(minute: i64) -> Timestamp {
        Timestamp::from_second(1_795_348_000 + minute * 60).unwrap()
    }

    /// What is lost after so many were Ready of ten, one minute after the other.
    fn lost(ready: &[u32]) -> u32 {
        let mut readiness = Readiness::default();
        let mut now = at(0);
        for (minute, ready) in (0..).zip(ready) {
            now = at(minute);
            readiness.observe("a", Replicas::new(*ready), Replicas::new(10), now);
            assert_eq!(Readiness::decode(&readiness.encode()), readiness);
        }
        readiness.lost(T, now).get()
    }

    #[test]
    fn r8_replicas_are_lost_once_they_have_been_missing_for_long() {
        assert_eq!(lost(&[10, 0, 0, 0]), 0);
        assert_eq!(lost(&[10, 0, 0, 0, 0]), 10);
        // One after the other, and some of them back.
        assert_eq!(lost(&[10, 6, 6, 0, 0]), 4);
        assert_eq!(lost(&[10, 0, 0, 0, 6]), 4);
        assert_eq!(lost(&[10, 0, 0, 10, 0]), 0);
    }

    #[test]
    fn r8_replicas_that_were_never_ready_are_not_lost() {
        assert_eq!(lost(&[0, 0, 0, 0, 0, 0]), 0);
        assert_eq!(lost(&[4, 4, 4, 4, 4, 4]), 0);
    }

    #[test]
    fn r8_another_pod_template_and_removed_replicas_are_not_lost() {
        let mut readiness = Readiness::default();
        readiness.observe("a", Replicas::new(10), Replicas::new(10), at(0));
        readiness.observe("a", Replicas::new(4), Replicas::new(4), at(1));
        assert_eq!(readiness.lost(T, at(9)), Replicas::ZERO);
        readiness.observe("a", Replicas::ZERO, Replicas::new(4), at(10));
        assert_eq!(readiness.lost(T, at(20)), Replicas::new(4));
        readiness.observe("b", Replicas::ZERO, Replicas::new(4), at(20));
        assert_eq!(readiness.lost(T, at(90)), Replicas::ZERO);
    }

    #[test]
    fn r16_after_an_interruption_nothing_has_been_missing_for_long() {
        let mut readiness = Readiness::default();
        readiness.observe("a", Replicas::new(10), Replicas::new(10), at(0));
        readiness.observe("a", Replicas::ZERO, Replicas::new(10), at(1));
        readiness.interrupted(at(9));
        assert_eq!(readiness.lost(T, at(10)), Replicas::ZERO);
        assert_eq!(readiness.lost(T, at(12)), Replicas::new(10));
    }

    #[test]
    fn what_is_not_understood_is_forgotten() {
        for text in ["", "2 10 a", "1 ten a", "1 10", "1 10 a 4", "1 10 a 4@x"] {
            assert_eq!(Readiness::decode(text), Readiness::default(), "{text:?}");
        }
    }
}
