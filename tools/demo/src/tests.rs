use k8s_openapi::jiff::Timestamp;
use serde_json::json;

use crate::scenario::{BROKERS, excerpt};
use crate::table::{Rows, describe_change};
use crate::workload::Observation;

fn seen((replicas, ready): (u32, u32)) -> Observation {
    let last_reason = "T 2 -> 5: metric load: 27.1 per replica, target 20, recommends 6; maxReplicas is 5";
    let status = json!({"desiredReplicas": replicas, "targets": "27.1/20 (avg)", "decisions": [last_reason]});
    Observation {
        replicas,
        ready,
        status,
        metric: json!({"name": "load"}),
    }
}

#[test]
fn demo_prints_one_row_for_each_decision_limit_or_error() {
    let mut rows = Rows::new("web", Timestamp::UNIX_EPOCH);
    let mut row = |size, (kind, status), message: &str| {
        let mut seen = seen(size);
        seen.status["conditions"] = json!([{"type": kind, "status": status, "message": message}]);
        rows.next(&seen, None).map_or_default(|(_, text)| text)
    };
    let (well, held) = (("Ready", "True"), ("ScalingLimited", "True"));
    assert!(row((2, 2), well, "").ends_with("no load yet"));
    assert_eq!(row((5, 2), well, ""), "", "the pods are not Ready yet");
    let text = "web          27.1/20 (avg)       2 -> 5   5 #####   load recommends 6; maxReplicas is 5";
    assert!(row((5, 5), well, "").ends_with(text));
    assert_eq!(
        row((5, 5), held, "maxReplicas is 5"),
        "",
        "the decision's row already showed this limit"
    );
    assert!(row((5, 5), held, "holds 5 until 1970-01-01T00:01:05Z;").ends_with("holds 5 until 1:05;"));
    let extended = row((5, 5), held, "holds 5 until 1970-01-01T00:01:06Z;");
    assert_eq!(extended, "", "only the end time has changed");
    let error = row((5, 5), ("Ready", "False"), &"no metric can be read ".repeat(9));
    assert!(error.lines().count() > 1 && error.lines().skip(1).all(|line| line.len() <= 119));
    assert!(row((5, 5), well, "").ends_with("recovered"));
}

#[test]
fn demo_counts_the_surplus_pods_of_a_slow_scale_down_as_stopping() {
    let text = |before, after| describe_change(&seen(before), &seen(after)).unwrap().1;
    assert_eq!(text((1, 4), (1, 3)), "2 stopping");
    assert_eq!(text((4, 1), (4, 3)), "3 of 4 ready");
}

#[test]
fn demo_counts_a_scale_up_or_down_only_once_the_replicas_are_ready() {
    assert!(BROKERS.has_scaled_up_and_down(&[(1, 1), (4, 1), (4, 4), (1, 1), (3, 3)].map(seen)));
    assert!(!BROKERS.has_scaled_up_and_down(&[(1, 1), (4, 2), (1, 1)].map(seen)));
    assert!(!BROKERS.has_scaled_up_and_down(&[(4, 4), (1, 1)].map(seen)));
    assert!(!BROKERS.has_scaled_up_and_down(&[(1, 1), (4, 4), (1, 4)].map(seen)));
}

#[test]
fn excerpt_of_describe_has_only_the_decisions_and_the_summary() {
    let described = "Status:\n  Conditions:\n    Type: Ready\n  Decisions:\n    1 -> 2\n    2 -> 4\n  History: 1\n  \
                     Summary: holding at 4\nEvents:\n  Normal\n";
    assert_eq!(
        excerpt(described),
        "  Decisions:\n    1 -> 2\n    2 -> 4\n  Summary: holding at 4"
    );
}

#[test]
fn examples_match_the_demos_description() {
    let has = |example: &str, lines: &str| {
        let read = |file| std::fs::read_to_string(format!("../../examples/{example}/{file}.yaml")).unwrap();
        let text = read("autoscaler") + &read("extras/load");
        lines.split(", ").all(|line| text.contains(line))
    };
    let (brokers, app) = ("vernemq-publish-rate", "fake-load");
    assert!(has(brokers, "StatefulSet, minReplicas: 1, [4m], Value: 4\n"));
    assert!(has(brokers, "replicas: 1, seq 70, sleep 5") && !has(brokers, "WindowSeconds"));
    assert!(has(brokers, "scaleUpSeconds: 30\n, scaleDownSeconds: 300\n"));
    assert!(has(app, "Deployment, minReplicas: 2, maxReplicas: 5"));
    assert!(has(app, "averageValue: 20, WindowSeconds: 60"));
    assert!(has(app, r#"middle: "20", amplitude: "15", periodSeconds: "600""#));
}
