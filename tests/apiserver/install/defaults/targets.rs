//! The policy `who-may-autoscale`: a user may autoscale only a target that they may scale.

use rstest::rstest;
use serde_json::{Value, json};

use super::{Installer, User, assert_refused, autoscaler, cpu};
use crate::test_env::{TestEnv, assert_mentions};

pub(super) const POLICY: &str = "who-may-autoscale";

fn targeting(env: &TestEnv, api_version: &str, kind: &str, name: &str) -> Value {
    let mut object = autoscaler(env, name, cpu());
    object["spec"]["scaleTargetRef"] = json!({"apiVersion": api_version, "kind": kind, "name": name});
    object
}

fn rule(group: &str, resource: &str, verb: &str) -> Value {
    json!({"apiGroups": [group], "resources": [resource], "verbs": [verb], "resourceNames": ["own"]})
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn role_edit_autoscales_only_the_kinds_that_it_may_scale(#[case] installer: Installer) {
    let env = installer.env("kinds").await;
    let ann = User::with_role(&env, "ann", "edit").await;
    for (api_version, kind) in [
        ("apps/v1", "Deployment"),
        ("apps/v1", "StatefulSet"),
        ("apps/v1", "ReplicaSet"),
        ("v1", "ReplicationController"),
    ] {
        assert_eq!(ann.create(&targeting(&env, api_version, kind, "web")).await, Ok(()));
    }
    // A refusal runs every check, so its message also shows that they stay within the cost limits.
    for (kind, plural) in [
        ("Broker", "brokers"),
        ("Deployment", "deployments"),
        ("EMQX", "emqxes"),
        ("Proxy", "proxies"),
        ("Gateway", "gateways"),
    ] {
        let refusal = ann.create(&targeting(&env, "example.com/v1", kind, "web")).await;
        let permission = format!("patch {plural}/scale");
        assert_mentions(&refusal.unwrap_err(), &[POLICY, kind, &permission, "example.com"]);
    }
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn patch_or_update_of_the_target_or_its_scale_suffices_with_any_plural(#[case] installer: Installer) {
    let env = installer.env("plurals").await;
    for (kind, plural) in [
        ("Broker", "brokers"),
        ("EMQX", "emqxes"),
        ("Elasticsearch", "elasticsearches"),
        ("Prometheus", "prometheuses"),
        ("Gateway", "gateways"),
        ("Proxy", "proxies"),
        ("Redis", "redis"),
    ] {
        let [own, other] = ["own", "other"].map(|name| targeting(&env, "example.com/v1", kind, name));
        for (verb, subresource) in [("patch", ""), ("update", ""), ("patch", "/scale"), ("update", "/scale")] {
            let rules = [rule("example.com", &format!("{plural}{subresource}"), verb)];
            let name = format!("{verb}-{plural}{}", subresource.replace('/', "-"));
            let user = User::with_rules(&env, &name, &rules).await;
            assert_eq!(user.create(&own).await, Ok(()), "{name}");
            assert_refused(&user.create(&other).await, POLICY, &other);
        }
    }

    let broker = targeting(&env, "example.com/v1", "Broker", "own");
    let insufficient = [
        rule("example.com", "brokers", "get"),
        rule("example.com", "brokers/status", "patch"),
        rule("example.net", "brokers", "patch"),
    ];
    let reader = User::with_rules(&env, "reader", &insufficient).await;
    assert_refused(&reader.create(&broker).await, POLICY, &broker);

    // No rule derives this plural, so the user needs the permission that the message names.
    let mouse = targeting(&env, "example.com/v1", "Mouse", "own");
    let keeper = User::with_rules(&env, "keeper", &[rule("example.com", "mice", "patch")]).await;
    let message = keeper.create(&mouse).await.unwrap_err();
    let named = message.split(' ').find(|word| word.ends_with("/scale")).unwrap();
    let granted = User::with_rules(&env, "granted", &[rule("example.com", named, "patch")]).await;
    assert_eq!(granted.create(&mouse).await, Ok(()));
}

#[rstest]
#[case::manifests(Installer::Manifests)]
#[ignore = "needs Helm: make test-integrations"]
#[case::chart(Installer::Chart)]
#[tokio::test]
async fn user_who_may_not_scale_the_target_can_only_pause_label_or_delete_its_autoscaler(#[case] installer: Installer) {
    let env = installer.env("updates").await;
    let ann = User::with_role(&env, "ann", "edit").await;
    let mut paused = targeting(&env, "example.com/v1", "Broker", "paused");
    paused["spec"]["mode"] = json!("Paused");
    assert_refused(&ann.create(&paused).await, POLICY, &paused);
    let active = targeting(&env, "example.com/v1", "Broker", "active");
    for object in [&paused, &active] {
        env.create(&object.to_string()).await;
    }
    let annotate = |key: &str, value: &str| json!({"metadata": {"annotations": {key: value}}});
    for version in ["v1alpha1", "v1beta1"] {
        for patch in [
            json!({"spec": {"mode": "Paused"}}),
            json!({"metadata": {"labels": {"team": "one"}, "finalizers": ["example.com/hold"]}}),
            annotate("example.com/team", "one"),
            annotate("metricautoscaler.dev/paused-until", "2100-01-01T00:00:00Z"),
        ] {
            assert_eq!(ann.patch("active", version, &patch).await, Ok(()), "{patch}");
        }
        for (name, patch) in [
            ("active", json!({"spec": {"maxReplicas": 1}})),
            ("active", json!({"spec": {"mode": "Paused", "maxReplicas": 1}})),
            ("active", json!({"spec": {"mode": "Paused", "behavior": null}})),
            ("active", annotate("metricautoscaler.dev/abort", "at-3-x")),
            ("active", annotate("metricautoscaler.dev/retry", "at-3-x")),
            ("active", annotate("metricautoscaler.dev/forget", "web-3")),
            ("active", annotate("metricautoscaler.dev/allow-lowering-to", "0")),
            ("active", annotate("metricautoscaler.dev/lint-ignore", "OrVectorZero")),
            ("paused", json!({"spec": {"mode": "Active"}})),
            ("paused", json!({"spec": {"maxReplicas": 1}})),
        ] {
            assert_refused(&ann.patch(name, version, &patch).await, POLICY, &patch);
        }
    }
    env.typed("delete mas active --as=ann", "").await.unwrap();
}
