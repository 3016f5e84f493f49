use proptest::prelude::*;

use super::bounds::{MAX_BYTES, MAX_NESTING, MAX_OPERATORS};
use super::*;

const CORPUS: &str = include_str!("../../tests/corpus.promql");

/// Returns each query of the corpus with its expected output lines.
fn corpus() -> Vec<(&'static str, Vec<&'static str>)> {
    let mut queries: Vec<(&str, Vec<&str>)> = Vec::new();
    for line in CORPUS.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match (line.strip_prefix("    "), queries.last_mut()) {
            (Some(expected), Some((_, lines))) => lines.push(expected),
            _ => queries.push((line, Vec::new())),
        }
    }
    queries
}

fn line(leaf: &Leaf) -> String {
    let Leaf {
        selector,
        range,
        look_back,
        over_time: _,
        offset,
        lingers: _,
        is_in_rate: _,
        is_declared: _,
        rate_function: _,
        partners: _,
    } = leaf;
    let range = range.map_or_else(String::new, |range| {
        format!(" range {}", selector::duration_text(range))
    });
    let (selector, look_back) = (
        selector.instant(SignedDuration::ZERO),
        selector::duration_text(*look_back),
    );
    format!("{selector} back {look_back}{range}{}", offset_text(*offset))
}

#[test]
fn corpus_queries_have_the_expected_selectors_and_lookbacks() {
    let corpus = corpus();
    assert!(corpus.len() > 50, "{}", corpus.len());
    for (query, expected) in corpus {
        let planned = match QueryPlan::new(query) {
            Ok(plan) => plan.leaves.iter().map(line).collect(),
            Err(error) => vec![format!("! {error}")],
        };
        assert_eq!(planned, expected, "{query}");
    }
}

#[test]
fn query_lookback_is_the_longest_of_its_selectors() {
    let look_back = |query| PlannedQuery::new(query, None).look_back();
    assert_eq!(
        look_back("sum(rate(a[1m])) / sum(rate(b[10m]))"),
        SignedDuration::from_mins(10)
    );
    assert_eq!(look_back("sum(rate(a[1m])) + sum(b)"), LOOKBACK_DELTA);
    assert_eq!(
        look_back("max_over_time(rate(a[1m])[1h:])"),
        SignedDuration::from_mins(61)
    );
}

#[test]
fn look_back_seconds_overrides_the_planned_and_the_default_lookback() {
    let seconds = |query, own| PlannedQuery::new(query, own).look_back_seconds();
    assert_eq!(seconds("sum(rate(a[1m]))", Some(Seconds::new(900))), Seconds::new(900));
    assert_eq!(seconds("sum(rate(a[1m])", Some(Seconds::new(900))), Seconds::new(900));
    assert_eq!(seconds("sum(rate(a[1m])", None), Seconds::new(300));
    assert_eq!(seconds("rate(a[1500ms])", None), Seconds::new(2));
}

/// Returns the PromQL with which the probes select the series of the named metric.
fn series_of(name: &str, query: &str) -> String {
    let plan = QueryPlan::new(query).unwrap();
    let series = plan.leaves.iter().map(|leaf| leaf.instant(SignedDuration::ZERO));
    let has_name = |text: &String| text.trim_start_matches('(').starts_with(name);
    series
        .clone()
        .find(has_name)
        .unwrap_or_else(|| panic!("{name} in {:?}", series.collect::<Vec<_>>()))
}

#[test]
fn r2_probe_of_a_joined_selector_reads_only_series_that_match_the_join() {
    for (query, name, expected) in [
        (
            "load and on(pod) ready == 1",
            "load",
            "(load and on (pod) (ready == 1))",
        ),
        ("load and on(pod) ready == 1", "ready", "(ready and on (pod) (load))"),
        ("sum by (pod) (load) and ready", "load", "(load and on (pod) (ready))"),
        (
            "sum(load{a='x'} * on (pod) group_left (node) info)",
            "load",
            "(load{a='x'} and on (pod) (info))",
        ),
        ("sum(a) / sum(b)", "a", "a"),
        ("load > 3", "load", "load"),
        ("load or other", "load", "load"),
        ("load unless on(pod) gone", "load", "load"),
        (
            "topk(3, load) and ignoring (x) ready",
            "load",
            "(load and ignoring (__type__, __unit__, x) (ready))",
        ),
        (
            "label_replace(load, 'pod', '$1', 'name', '(.*)') and on (pod) ready",
            "load",
            "(load and ignoring (__type__, __unit__, pod) (label_replace(load, 'pod', '$1', 'name', '(.*)') and on (pod) (ready)))",
        ),
        (
            "label_replace(load, 'zone', '$1', 'node', '(.*)') and on (pod) ready",
            "load",
            "(load and on (pod) (ready))",
        ),
        ("load + load + load", "load", "load"),
        (
            "load and on (pod) (ready == 1 and on (pod) phase == 1)",
            "phase",
            "(phase and on (pod) (ready == 1) and on (pod) (load))",
        ),
        (
            "(cpu * on (pod) group_left () info) and on (pod) load",
            "info",
            "(info and on (pod) (cpu) and on (pod) (load))",
        ),
    ] {
        assert_eq!(series_of(name, query), expected, "{query}");
    }
    let unless = QueryPlan::new("load unless on(pod) gone").unwrap();
    assert_eq!(unless.leaves.len(), 1);
}

#[test]
fn shifting_a_selector_in_time_also_shifts_the_expressions_it_is_joined_with() {
    let plan =
        QueryPlan::new("max_over_time((load offset 1m and on (pod) (ready @ end() or up offset 2m))[5m:] offset 3m)");
    let leaf = &plan.unwrap().leaves[0];
    let before = leaf.instant(SignedDuration::from_secs(10));
    assert_eq!(
        before,
        "(load offset 250s and on (pod) ((ready @ end() offset 190s or up offset 310s)))"
    );
}

#[test]
fn r2a_corrected_query_excludes_series_without_recent_samples() {
    let second = SignedDuration::from_secs(1);
    let living = |query: &str, ago| {
        let planned = PlannedQuery::new(query, None);
        let leaves = &planned.plan().unwrap().leaves;
        let adjustment = |leaf| Adjustment {
            leaf,
            delay: SignedDuration::ZERO,
            living_within: Some(second * 30),
        };
        planned.corrected(&Correction {
            selectors: leaves.iter().map(adjustment).collect(),
            ago,
            fades_rates: false,
        })
    };
    for (query, expected) in [
        (
            "sum(m{a=\"x\"})",
            "sum((m{a=\"x\"} and ignoring (__type__, __unit__) last_over_time(m{a=\"x\"}[30s])))",
        ),
        ("sum(rate(m[5m]))", "sum(rate(m[5m]))"),
        (
            "sum(irate(m[5m]))",
            "sum((irate(m[5m]) and ignoring (__type__, __unit__) last_over_time(m[30s])))",
        ),
        (
            "max(max_over_time(m[5m]))",
            "max((max_over_time(m[5m]) and ignoring (__type__, __unit__) last_over_time(m[30s])))",
        ),
        (
            "max_over_time(sum(m)[5m:])",
            "max_over_time(sum((m and ignoring (__type__, __unit__) last_over_time(m[30s])))[5m:])",
        ),
        ("time() - timestamp(m)", "time() - timestamp(m)"),
    ] {
        assert_eq!(
            living(query, SignedDuration::ZERO).as_deref(),
            Some(expected),
            "{query}"
        );
    }
    // In a query shifted into the past, a series is alive if it has a later sample.
    assert_eq!(
        living("sum(m offset 1m)", second * 40).as_deref(),
        Some("sum((m offset 100s and ignoring (__type__, __unit__) last_over_time(m[40s] offset 60s)))")
    );
    assert_eq!(
        living("max_over_time(sum(m)[5m:])", second * 40).as_deref(),
        Some(
            "max_over_time(sum((m and ignoring (__type__, __unit__) last_over_time(m[40s] offset -40s)))[5m:] offset 40s)"
        )
    );
}

#[test]
fn selector_needs_a_full_lookback_only_in_a_range_or_subquery() {
    let over_time = |query| QueryPlan::new(query).unwrap().leaves[0].over_time;
    assert!(over_time("rate(m[1m])"));
    assert!(over_time("max_over_time(m[10m:])"));
    assert!(!over_time("sum(m)"));
}

#[test]
fn r5a_queries_over_the_length_nesting_or_operator_limit_are_rejected() {
    let rejected = |text: &str| QueryPlan::new(text).is_err_and(|error| error.prevents_sending());
    assert!(rejected(&format!("{}1", "-".repeat(4000))));
    assert!(rejected(&"a+".repeat(2000)));
    assert!(rejected(&format!("a{}", " and a".repeat(MAX_OPERATORS + 1))));
    assert!(rejected(&format!("a{}", " UNLESS a".repeat(450)).repeat(2)));
    assert!(rejected(&format!(
        "{}1{}",
        "(".repeat(MAX_NESTING + 1),
        ")".repeat(MAX_NESTING + 1)
    )));
    assert!(rejected(&"[".repeat(4000)));
    assert!(rejected(&format!("m{{a=\"{}\"}}", "x".repeat(MAX_BYTES))));
}

#[test]
fn r5a_queries_exactly_at_the_limits_are_accepted() {
    let planned = |text: &str| QueryPlan::new(text).map(|plan| plan.leaves.len());
    let brackets = MAX_NESTING;
    assert_eq!(
        planned(&format!("{}m{}", "(".repeat(brackets), ")".repeat(brackets))),
        Ok(1)
    );
    assert_eq!(planned(&format!("m{}", "+m".repeat(MAX_OPERATORS))), Ok(1));
    assert_eq!(planned(&format!("m{{a=\"{}\"}}", "x".repeat(MAX_BYTES - 7))), Ok(1));
}

#[test]
fn r5a_strings_comments_and_matchers_do_not_count_towards_the_limits() {
    let planned = |text: &str| QueryPlan::new(text).map(|plan| plan.leaves.len());
    let nesting = "(".repeat(MAX_NESTING + 1);
    let operators = "-".repeat(MAX_OPERATORS + 1);
    for text in [&nesting, &operators] {
        assert_eq!(planned(&format!("m{{a=\"\\\"{text}\"}}")), Ok(1));
        assert_eq!(planned(&format!("m{{a='\\'{text}'}}")), Ok(1));
        assert_eq!(planned(&format!("m{{a=`\\{text}`}}")), Ok(1));
        assert_eq!(planned(&format!("m # {text}\n")), Ok(1));
    }
    let matchers = (0..=MAX_OPERATORS).map(|_| "a!=''").collect::<Vec<_>>().join(",");
    assert_eq!(planned(&format!("m{{{matchers}}}")), Ok(1));
    assert_eq!(planned("and_or_unless{by=\"and\"} or m:and:or"), Ok(2));
}

/// The limit check does not count operators inside strings. If it saw a string where the parser sees none, a query
/// could bypass the limit.
#[test]
fn r5a_quote_in_a_comment_or_string_does_not_hide_operators() {
    let hidden = format!("{}m", "-".repeat(MAX_OPERATORS + 1));
    for text in [
        format!("# \"\n{hidden}"),
        format!("m{{a='\"'}} - {hidden}"),
        format!("m{{a=`\\`}} - {hidden}"),
    ] {
        assert!(
            QueryPlan::new(&text).is_err_and(|error| error.prevents_sending()),
            "{text:.40}"
        );
    }
}

/// The limits on nesting and operators are the first safeguard, and this is the second. Even if they are miscounted,
/// any query of the allowed length fits the parser's stack.
#[test]
fn r5a_queries_of_maximum_length_do_not_overflow_the_parser_stack() {
    let half = MAX_BYTES / 2;
    let texts = [
        format!("{}1", "-".repeat(MAX_BYTES - 1)),
        format!("{}m", "-".repeat(MAX_BYTES - 1)),
        format!("{}m", "a+".repeat(half - 1)),
        format!("{}m", "a^".repeat(half - 1)),
        format!("m{}", " or m".repeat((MAX_BYTES - 1) / 5)),
        format!("{}1{}", "(".repeat(half - 1), ")".repeat(half - 1)),
        "(".repeat(MAX_BYTES),
        "[".repeat(MAX_BYTES),
        "{".repeat(MAX_BYTES),
        format!("{}m{}", "abs(".repeat(MAX_BYTES / 5), ")".repeat(MAX_BYTES / 5)),
        format!("{}m{}", "sum(".repeat(MAX_BYTES / 5), ")".repeat(MAX_BYTES / 5)),
        format!("{}m{}", "-(".repeat(MAX_BYTES / 3), ")".repeat(MAX_BYTES / 3)),
        format!("m{}", "[1m:]".repeat(MAX_BYTES / 5)),
        format!("{}m{}", "abs(".repeat(400), "[1m:])".repeat(400)),
    ];
    for text in texts {
        assert!(text.len() <= MAX_BYTES);
        // No assertion is needed, because a stack overflow aborts the process.
        let _ = on_a_thread(PARSER_STACK_BYTES, || parse(&MaskedQuery::new(&text)));
    }
}

/// If planning compiled these regular expressions, it would take minutes and hundreds of megabytes, and this test would
/// hang.
#[test]
fn r5a_planning_does_not_compile_regular_expressions() {
    for expression in [r"\\w{99}{9}", r"\\pL{90}", "(a|b|\\\\w){500}", "(", r"\\Q.\\E"] {
        let matchers = vec![format!("a=~\"{expression}\""); (MAX_BYTES - 3) / (expression.len() + 6)].join(",");
        assert!(QueryPlan::new(&format!("m{{{matchers}}}")).is_ok(), "{expression}");
    }
}

#[test]
fn query_with_too_many_selectors_is_sent_but_not_probed() {
    let query = (0..=MAX_LEAVES)
        .map(|n| format!("m{n}"))
        .collect::<Vec<_>>()
        .join(" + ");
    let planned = PlannedQuery::new(&query, None);
    let error = planned.plan().unwrap_err();
    assert_eq!(*error, PlanError::TooManySelectors { count: 17 });
    assert!(!error.prevents_sending());
}

/// The messages of the other planning errors are checked in `corpus.promql`.
#[test]
fn limit_and_thread_errors_have_readable_messages() {
    let errors = [
        PlanError::TooLong { bytes: 5000 },
        PlanError::TooNested { depth: 101 },
        PlanError::TooManyOperators { operators: 4000 },
        PlanError::TooManySelectors { count: 17 },
        PlanError::NotPlanned,
    ];
    insta::assert_snapshot!(errors.map(|error| error.to_string()).join("\n"));
}

/// Generates random sequences of PromQL tokens, which get deeper into the parser than random characters do.
fn pieces() -> impl Strategy<Value = String> {
    let piece = prop_oneof![
        Just("sum"),
        Just("rate"),
        Just("("),
        Just(")"),
        Just("["),
        Just("]"),
        Just("{"),
        Just("}"),
        Just("m"),
        Just("5m"),
        Just("1e99"),
        Just("NaN"),
        Just("Inf"),
        Just(":"),
        Just(","),
        Just("a="),
        Just("a=~"),
        Just("\"x\""),
        Just("\"(\""),
        Just("'"),
        Just("`"),
        Just("#"),
        Just("\n"),
        Just(" offset "),
        Just("@"),
        Just("start()"),
        Just("-"),
        Just("+"),
        Just(" or "),
        Just(" and "),
        Just(" by "),
        Just(" on "),
        Just("group_left"),
        Just("bool"),
        Just("=="),
        Just("^"),
        Just("0x"),
        Just("é"),
        Just("\\"),
        Just("__name__"),
    ];
    proptest::collection::vec(piece, 0..40).prop_map(|pieces| pieces.concat())
}

proptest! {
    #[test]
    fn r5a_planning_arbitrary_text_never_panics(text in any::<String>()) {
        let _ = PlannedQuery::new(&text, None).look_back_seconds();
    }

    #[test]
    fn r5a_planning_random_promql_tokens_never_panics(text in pieces()) {
        let _ = PlannedQuery::new(&text, None).look_back_seconds();
    }

    #[test]
    fn r5a_planning_repeated_promql_tokens_never_panics(text in pieces(), times in 1_usize..400) {
        let repeated: String = text.repeat(times).chars().take(MAX_BYTES / 4).collect();
        let _ = PlannedQuery::new(&repeated, None).look_back_seconds();
    }

    /// Probes contain the printed selector, so it must parse for any label value.
    #[test]
    fn printed_selector_parses_to_the_same_selector(value in any::<String>(), range in 1_u32..100_000) {
        let quoted = value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', "\\n");
        let Ok(plan) = QueryPlan::new(&format!("rate(m{{a=\"{quoted}\"}}[{range}ms])")) else { return Ok(()) };
        let leaf = &plan.leaves[0];
        let text = leaf.selector.range(leaf.range.unwrap(), leaf.offset);
        prop_assert_eq!(QueryPlan::new(&format!("rate({text})")).map(|plan| plan.leaves), Ok(plan.leaves.clone()));
    }
}

#[test]
fn failure_to_start_the_parser_thread_is_transient() {
    const MORE_THAN_ANY_MACHINE_HAS: usize = 1 << 60;
    let text = "sum(rate(m[1m]))";
    let error = on_a_thread(MORE_THAN_ANY_MACHINE_HAS, || parse(&MaskedQuery::new(text))).unwrap_err();
    assert_eq!(error, PlanError::NotPlanned);
    assert!(error.is_transient() && !error.prevents_sending());
    assert!(PlannedQuery::new(text, None).plan().is_ok());
}

#[test]
fn r10_namespace_matcher_is_added_to_a_selector_only_once() {
    let within = |query: &str| {
        let plan = QueryPlan::new(query).unwrap();
        plan.leaves[0]
            .selector
            .within(&[r#"namespace="shop""#.to_owned()])
            .instant(SignedDuration::ZERO)
    };
    assert_eq!(
        within("rate(requests_total[1m])"),
        r#"requests_total{namespace="shop"}"#
    );
    assert_eq!(
        within(r#"rate(requests_total{pod!="",namespace="shop"}[1m])"#),
        r#"requests_total{namespace="shop",pod!=""}"#
    );
}

/// Prometheus reads `1m4294967296ms` as fifty days. `promql-parser` would silently ignore the large number, and read
/// one minute.
#[test]
fn r2_planning_fails_for_a_duration_that_the_parser_would_misread() {
    for text in ["rate(m[1m4294967296ms])", "m offset 1m4294967296ms"] {
        assert_eq!(QueryPlan::new(text), Err(PlanError::NotUnderstood), "{text}");
    }
    assert!(QueryPlan::new("rate(m[1m4294967295ms])").is_ok());
    assert!(QueryPlan::new("rate(m[1m]) > 42949672960").is_ok());
}

#[test]
fn r2_r2a_corrected_query_shifts_late_ranges_and_replaces_rate_with_increase() {
    let corrected = |query: &str, fades_rates| {
        let planned = PlannedQuery::new(query, None);
        let leaves = planned.plan().unwrap().leaves.iter();
        let selectors = leaves.map(|leaf| Adjustment {
            leaf,
            delay: SignedDuration::from_secs(if leaf.selector.name() == "late" && leaf.offset.is_zero() {
                40
            } else {
                0
            }),
            living_within: None,
        });
        let correction = Correction {
            selectors: selectors.collect(),
            ago: SignedDuration::ZERO,
            fades_rates,
        };
        planned.corrected(&correction).unwrap()
    };
    assert_eq!(
        corrected(
            "rate(late{a='b'}[5m]) - rate(late{a='b'}[5m] offset 1d) + rate(m[5m])",
            false
        ),
        "rate(late{a='b'}[5m] offset 40s) - rate(late{a='b'}[5m] offset 86400s) + rate(m[5m])"
    );
    assert_eq!(
        corrected(r#"sum by ("a.b") (rate(late{z="1",a=~"2|3"}[5m]))"#, false),
        r#"sum by ("a.b") (rate(late{a=~"2|3",z="1"}[5m] offset 40s))"#
    );
    assert_eq!(
        corrected("1 / sum(rate(late[5m])) + irate(m[1m])", true),
        "1 / sum((increase(late[5m] offset 40s) / 300)) + irate(m[1m])"
    );
}

#[test]
fn r10_offset_of_more_than_five_minutes_is_a_baseline() {
    for (query, seconds) in [
        ("rate(m[2m] offset 5m)", 300),
        ("rate(m[2m] offset 301s)", 0),
        ("m offset 1m / m offset 1d", 60),
        ("max_over_time((m offset 30s)[2m:] offset 1m)", 90),
    ] {
        assert_eq!(PlannedQuery::new(query, None).offset().as_secs(), seconds, "{query}");
    }
}
