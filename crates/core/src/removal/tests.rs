use proptest::prelude::*;
use rstest::rstest;

use super::*;

/// Parses pods named `a`, `b` and so on. Each word is a value or `?`, followed by flags: `m` has a mark, `w` has a
/// written mark that is not visible, `u` is not Ready, `p` is Pending, and `-` has the lowest possible cost.
fn pods(words: &str) -> Vec<Candidate> {
    let pod = |(word, (name, index)): (&str, (char, u32))| {
        let stages = [('u', Stage::NotReady), ('p', Stage::Pending)];
        let stage = stages.into_iter().find(|(flag, _)| word.contains(*flag));
        let stage = stage.map_or(Stage::Ready, |(_, stage)| stage);
        let costs = [('m', MARK), ('-', i32::MIN)];
        let cost = costs.into_iter().find(|(flag, _)| word.contains(*flag));
        Candidate {
            name: name.into(),
            stage,
            activity: Activity::new(word[..1].parse().ok(), stage),
            cost: cost.map_or(0, |(_, cost)| cost),
            is_marked: word.contains(['m', 'w']),
            index,
            ..Candidate::default()
        }
    };
    words.split(' ').zip(('a'..).zip(0..)).map(pod).collect()
}

fn state(order: RemovalOrder, words: &str, max_wait: u32) -> RemovalInput {
    RemovalInput {
        pods: Some(pods(words)),
        order,
        are_marks_settled: true,
        max_wait: Seconds::new(max_wait),
        ..RemovalInput::default()
    }
}

fn plan(state: &RemovalInput, current: u32, wanted: u32) -> Removal {
    let [current, wanted] = [current, wanted].map(Replicas::new);
    state.plan(current, wanted, Standing::Acts, Timestamp::UNIX_EPOCH)
}

/// Returns the allowed replica count, and the pods to mark or `=` if the marks stay.
fn outcome(state: &RemovalInput, wanted: u32) -> (u32, String) {
    let removal = plan(state, count(state.pods.as_ref().unwrap().len()).get(), wanted);
    let marks = removal.marks.map_or("=".to_owned(), |marks| marks.concat());
    (removal.allowed.get(), marks)
}

#[rstest]
#[case::marks_first("1 0 0 0", 2, 4, "bc")]
#[case::lowers_once_marked("1 0m 0m 0", 2, 2, "=")]
#[case::all_idle_needs_no_marks("0 0 0 0", 1, 1, "=")]
#[case::all_busy("1 2 ? 1", 1, 4, "")]
#[case::as_far_as_pods_are_idle("1 0m 1 1", 1, 3, "=")]
#[case::unmarks_a_pod_that_became_busy("0 1m 0m 1", 2, 4, "c")]
#[case::replaces_the_last_mark("0 1m 1", 2, 3, "a")]
#[case::invisible_mark_does_not_help("1 0w", 1, 2, "b")]
#[case::invisible_mark_is_a_risk("1w 0m", 1, 2, "b")]
#[case::crashing_pod_is_marked_too("1 ?u 1", 1, 3, "b")]
#[case::crashing_pod_goes("1 ?um 1", 1, 2, "=")]
#[case::busy_unready_pod_blocks("0 1u 0", 1, 3, "")]
#[case::pending_pod_goes_before_it("?pm 1u 0", 1, 2, "=")]
#[case::lower_foreign_cost_blocks("1- 0m", 1, 2, "b")]
#[case::to_zero("0 0", 0, 0, "=")]
#[case::toward_zero("0 1", 0, 2, "a")]
fn r34_replica_set_loses_only_idle_pods_during_the_wait(
    #[case] words: &str,
    #[case] wanted: u32,
    #[case] allowed: u32,
    #[case] marks: &str,
) {
    let state = state(RemovalOrder::DeletionCost, words, 60);
    assert_eq!(outcome(&state, wanted), (allowed, marks.to_owned()));
}

#[rstest]
#[case::least_busy_first("5 ? 0 2", 2, 4, "cd")]
#[case::lowers_once_marked("5 ? 0m 2m", 2, 2, "=")]
#[case::keeps_a_busy_mark("1 3m 1", 2, 2, "=")]
#[case::moves_a_mark_to_an_idle_pod("0 3m 1", 2, 3, "a")]
#[case::tie_does_not_cost_an_idle_pod("0 1 1", 1, 3, "ab")]
#[case::equal_pods_need_no_marks("? ? ?", 1, 1, "=")]
fn r34_replica_set_loses_its_least_busy_pods_without_a_wait(
    #[case] words: &str,
    #[case] wanted: u32,
    #[case] allowed: u32,
    #[case] marks: &str,
) {
    let state = state(RemovalOrder::DeletionCost, words, 0);
    assert_eq!(outcome(&state, wanted), (allowed, marks.to_owned()));
}

#[rstest]
#[case(RemovalOrder::Ordinal, "1 0 1 0 0", 60, 3)]
#[case(RemovalOrder::Ordinal, "0 0 0 0 ?", 60, 5)]
#[case(RemovalOrder::Ordinal, "1 1 1 1 1", 0, 1)]
#[case(RemovalOrder::Unknown, "0 0 0 0 1", 60, 5)]
#[case(RemovalOrder::Unknown, "0 0 0 0 ?u", 60, 1)]
#[case(RemovalOrder::Unknown, "1 1 1 1 1", 0, 1)]
fn r34_other_controllers_get_no_marks(
    #[case] order: RemovalOrder,
    #[case] words: &str,
    #[case] max_wait: u32,
    #[case] allowed: u32,
) {
    assert_eq!(outcome(&state(order, words, max_wait), 1), (allowed, String::new()));
}

#[test]
fn r34_step_waits_until_the_marks_have_settled_and_the_previous_step_has_ended() {
    let mut state = state(RemovalOrder::DeletionCost, "1 0m 0m", 60);
    let during_a_step = plan(&state, 2, 1);
    assert_eq!(during_a_step.delay, Some(Delay::PreviousStep));
    assert_eq!((during_a_step.allowed.get(), during_a_step.marks), (2, None));
    state.are_marks_settled = false;
    assert_eq!(outcome(&state, 1), (3, "bc".to_owned()));
}

#[rstest]
#[case(60, 2, Some(Delay::MarkingFailed))]
#[case(0, 1, None)]
fn r34_failed_marking_blocks_only_during_the_wait(
    #[case] max_wait: u32,
    #[case] allowed: u32,
    #[case] delay: Option<Delay>,
) {
    let mut state = state(RemovalOrder::DeletionCost, "1 0 ?p", max_wait);
    state.has_marking_failed = true;
    let removal = plan(&state, 3, 1);
    assert_eq!((removal.allowed.get(), removal.delay), (allowed, delay));
}

#[test]
fn r34_replicas_without_a_pod_go_at_once_but_unknown_pods_block() {
    let mut state = state(RemovalOrder::DeletionCost, "1 1 1", 60);
    assert_eq!(plan(&state, 8, 1).allowed.get(), 3);
    (state.pods, state.order) = (None, RemovalOrder::Unknown);
    assert_eq!(plan(&state, 8, 1).delay, Some(Delay::UnknownPods));
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn r34_no_busy_pod_ranks_at_or_before_a_removed_pod(
        words in "[012?][up]?[mw-]?( [012?][up]?[mw-]?){0,9}",
        wanted in 0..10_u32,
        has_marking_failed: bool,
    ) {
        let state = RemovalInput { has_marking_failed, ..state(RemovalOrder::DeletionCost, &words, 60) };
        let pods = pods(&words);
        let current = count(pods.len()).get().max(wanted + 1);
        let removed = pods.len().saturating_sub(plan(&state, current, wanted).allowed.get() as usize);
        for busy in pods.iter().filter(|pod| !pod.is_idle()) {
            let before = pods.iter().filter(|pod| (pod.stage, pod.cost) < (busy.stage, busy.cost));
            prop_assert!(before.count() >= removed);
        }
    }
}
