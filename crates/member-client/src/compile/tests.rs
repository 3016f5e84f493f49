//! Tests that invalid profiles are rejected with field paths, and that the built-in profiles compile.

use autoscaler_api::MembershipProfile;
use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::shipped::{BUILT_IN, built_in};

/// Returns a valid profile with a gate, a reversible step and a committing step.
fn whole() -> Value {
    json!({
        "member": {"name": "m@$(pod)", "port": 80, "credential": {"name": "key", "header": "x-key"}},
        "membership": {
            "members": {"http": {"path": "/members"}, "expr": "json"},
            "healthy": {"http": {"path": "/health"}, "expr": "json.ok"},
        },
        "subject": {"leaving": [{"http": {"path": "/leaving"}, "expr": "json.leaving"}]},
        "gates": [{"name": "calm", "ask": {"promql": "sum(up{namespace=\"$(namespace)\"})", "expr": "value == 0.0"}}],
        "drain": [
            {
                "name": "soft",
                "doneWhen": {"http": {"path": "/soft"}, "expr": "json.soft"},
                "act": {"to": "Leaving", "http": {"method": "POST", "path": "/soft", "body": "{\"who\": \"$(leaving.name)\"}"}},
                "undo": {
                    "residue": {"http": {"path": "/soft"}, "expr": "json.soft"},
                    "act": {
                        "to": "Leaving",
                        "forEach": {"http": {"path": "/soft"}, "expr": "json.items"},
                        "http": {"path": "/undo", "query": [{"name": "id", "value": "$(item.id)"}]},
                    },
                },
            },
            {
                "name": "hard",
                "commits": true,
                "doneWhen": {"of": "EachSurvivor", "expr": "!(leaving.name in members)"},
                "act": {"to": "AnySurvivor", "http": {"path": "/hard"}, "timeoutSeconds": 60},
            },
        ],
        "drained": {"expr": "!(leaving.name in members)"},
    })
}

fn compile(spec: Value) -> Result<Compiled, Vec<String>> {
    let spec: ProfileSpec = serde_json::from_value(spec).unwrap();
    Compiled::compile(&spec).map_err(|faults| faults.iter().map(ToString::to_string).collect())
}

/// Returns the valid profile with the field at a JSON pointer set to `value`.
fn with(field: &str, value: Value) -> Value {
    let mut spec = whole();
    let (parent, name) = field.rsplit_once('/').unwrap();
    let parent = spec.pointer_mut(parent).unwrap();
    match parent {
        Value::Array(items) => items[name.parse::<usize>().unwrap()] = value,
        parent => parent[name] = value,
    }
    spec
}

#[test]
fn valid_profile_compiles() {
    let compiled = compile(whole()).unwrap();
    let machine = compiled.machine();
    assert_eq!(
        machine.drain.iter().map(|step| step.name.as_str()).collect::<Vec<_>>(),
        ["soft", "hard"]
    );
    assert!(machine.drain[1].commits && !machine.drain[1].is_repeatable);
    assert!(machine.drain[0].undo.is_some() && machine.drain[1].undo.is_none());
    assert!(!machine.can_forget && !machine.has_progress);
}

#[test]
fn each_invalid_field_yields_one_error_with_its_path() {
    let cases = [
        ("/member/name", json!("same"), "spec.member.name"),
        ("/member/name", json!("$(pod)$(member.name)"), "spec.member.name"),
        ("/member/port", json!(70000), "spec.member.port"),
        (
            "/member/credential/name",
            json!("../key"),
            "spec.member.credential.name",
        ),
        (
            "/member/credential/header",
            json!("a b"),
            "spec.member.credential.header",
        ),
        ("/member/tls", json!({"name": "../etcd"}), "spec.member.tls.name"),
        (
            "/member/tls",
            json!({"name": "etcd", "serverName": "$(pot)"}),
            "spec.member.tls.serverName",
        ),
        (
            "/member/tls",
            json!({"name": "etcd", "serverName": "$(pod).etcd:2379"}),
            "spec.member.tls.serverName",
        ),
        (
            "/member/tls",
            json!({"name": "etcd", "serverName": "10.0.0.1"}),
            "spec.member.tls.serverName",
        ),
        (
            "/membership/members",
            json!({"expr": "[member.name]"}),
            "spec.membership.members",
        ),
        ("/drained/of", json!("Leaving"), "spec.drained.of"),
        (
            "/drained/expr",
            json!("members.size() > 0 && json.all(x, x.ok)"),
            "spec.drained.expr",
        ),
        (
            "/drain/0/doneWhen",
            json!({"promql": "up", "expr": "value == 1.0"}),
            "spec.drain[0].doneWhen.promql",
        ),
        ("/gates/0/ask/http", json!({"path": "/"}), "spec.gates[0].ask"),
        (
            "/gates/0/ask/promql",
            json!("up{pod=\"$(member.pod)\"}"),
            "spec.gates[0].ask.promql",
        ),
        ("/drain/1/name", json!("soft"), "spec.drain[1].name"),
        ("/drain/0/commits", json!(true), "spec.drain[0].undo"),
        ("/drain/1/act/http/path", json!("hard"), "spec.drain[1].act.http.path"),
        (
            "/drain/1/act/http/path",
            json!("//evil/x"),
            "spec.drain[1].act.http.path",
        ),
        (
            "/drain/1/act/http/path",
            json!("/hard?a=b"),
            "spec.drain[1].act.http.path",
        ),
        (
            "/drain/1/act/http/path",
            json!("/$(item.id)"),
            "spec.drain[1].act.http.path",
        ),
        (
            "/drain/0/act/http/body",
            json!("{\"who\": $(leaving.name)}"),
            "spec.drain[0].act.http.body",
        ),
        (
            "/drain/1/act/timeoutSeconds",
            json!(61),
            "spec.drain[1].act.timeoutSeconds",
        ),
        ("/sizes", json!({"allowed": "List", "list": [3, 3]}), "spec.sizes.list"),
        ("/sizes", json!({"allowed": "List"}), "spec.sizes.list"),
        ("/subject", json!({}), "spec.subject.leaving"),
        ("/times", json!({"gossipSeconds": 0}), "spec.times.gossipSeconds"),
        ("/times", json!({"inFlightSeconds": 30}), "spec.times.inFlightSeconds"),
    ];

    let errors = cases.map(|(field, value, path)| {
        let errors = compile(with(field, value.clone())).unwrap_err();
        assert!(
            errors.len() == 1 && errors[0].starts_with(&format!("{path}: ")),
            "{field}: {errors:?}"
        );
        format!("{field} = {value}\n  {}", errors[0])
    });

    insta::assert_snapshot!(errors.join("\n"));
}

#[rstest]
#[case::healthy("/membership/healthy/expr", "spec.membership.healthy.expr")]
#[case::done("/drain/0/doneWhen/expr", "spec.drain[0].doneWhen.expr")]
fn proof_that_is_true_for_an_empty_list_is_rejected(#[case] field: &str, #[case] path: &str) {
    let faults = compile(with(field, json!("json.rows.all(row, row.ok)"))).unwrap_err();
    assert_eq!(faults.len(), 1);
    assert!(
        faults[0].starts_with(&format!("{path}: ")) && faults[0].contains("size() > 0"),
        "{faults:?}"
    );
}

#[test]
fn all_errors_are_reported_together() {
    let mut spec = with("/member/port", json!(0));
    spec["drained"]["expr"] = json!("nobody");
    spec["times"] = json!({"stallSeconds": -1});
    assert_eq!(compile(spec).unwrap_err().len(), 3);
}

#[test]
fn digest_is_stable_and_changes_with_each_edit() {
    let digest = |spec| compile(spec).unwrap().digest().to_owned();
    assert_eq!(digest(whole()), digest(whole()));
    assert_eq!(digest(whole()).len(), 32);
    let others = [
        with("/member/port", json!(81)),
        with("/member/tls", json!({"name": "etcd"})),
        with("/drain/0/act/http/path", json!("/softer")),
        with("/drained/expr", json!("!(leaving.name in members) && true")),
        with("/times", json!({"gossipSeconds": 31})),
    ];
    let mut digests: BTreeSet<String> = others.into_iter().map(digest).collect();
    digests.insert(digest(whole()));
    assert_eq!(digests.len(), 6);
}

#[test]
fn built_in_profiles_compile_and_match_the_shipped_files() {
    for name in BUILT_IN {
        let compiled = built_in(name).unwrap();
        let name = &*name.replace("opensearch", "elasticsearch");
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../config/profiles");
        let text = std::fs::read_to_string(format!("{file}/{name}.yaml")).unwrap();
        let shipped: MembershipProfile = serde_saphyr::from_str(&text).unwrap();
        assert_eq!(shipped.metadata.name.as_deref(), Some(name));
        assert_eq!(compiled.spec(), &shipped.spec);
        // An operation stores its profile in the status, so the profile must be small and survive a JSON round trip.
        let kept = serde_json::to_string(compiled.spec()).unwrap();
        assert!(kept.len() < 32_768, "{name}: {}", kept.len());
        let again: ProfileSpec = serde_json::from_str(&kept).unwrap();
        assert_eq!(Compiled::compile(&again).unwrap().digest(), compiled.digest());
    }
    assert!(built_in("none").is_none());
}

#[test]
fn may_stay_ready_field_is_rejected_without_an_idle_question() {
    let mut spec = with("/subject/mayStayReady", json!(true));
    assert!(compile(spec.clone()).unwrap_err()[0].starts_with("spec.subject.mayStayReady"));
    spec["subject"]["idle"] = json!({"http": {"path": "/"}, "expr": "json.idle"});
    assert!(compile(spec).unwrap().may_stay_ready());
}

/// An operation stores its profile's digest. With another one, an upgrade would abort the leaves in progress (M9).
#[test]
fn m9_built_in_profiles_keep_their_released_digests() {
    let digests = BUILT_IN.map(|name| format!("{name} {}", built_in(name).unwrap().digest()));
    let released = [
        "vernemq 765b582fbcfec9e26bda55f987ac5399",
        "etcd 8020b239710831d3c35a229874563c16",
        "rabbitmq 3f277418da641bb30f870ec1ad6f9711",
        "elasticsearch fff1c2dbc9eb46e28b4a48cdfb3c31e7",
        "opensearch fff1c2dbc9eb46e28b4a48cdfb3c31e7",
    ];
    assert_eq!(digests, released);
}
