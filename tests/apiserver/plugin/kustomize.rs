//! Converts trees of kustomizations, and compares what the real `kubectl kustomize` renders before and after.

mod write;

use std::collections::BTreeMap;
use std::fs;

use acceptance::docs::marked;
use autoscaler_api::KIND;
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::environment::path_with;
use rstest::rstest;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{autoscalers, output_of, plugin, without_cluster};
use crate::test_env::assert_contains;

/// The bases of all trees. A line `== PATH` begins a file. `web` and `api` have an HPA, and `jobs` has a `ScaledObject`.
const BASES: &str = "
== web/kustomization.yaml
resources: [all.yaml]
== web/all.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec: {selector: {}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web, labels: {tier: front}}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  maxReplicas: 2
  metrics:
  - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}}
== api/kustomization.yaml
resources: [all.yaml]
== api/all.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: api}
spec: {selector: {}}
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: {name: api}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: api}
  minReplicas: 2
  maxReplicas: 3
  targetCPUUtilizationPercentage: 50
== jobs/kustomization.yaml
resources: [all.yaml]
== jobs/all.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: jobs}
spec: {selector: {}}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: jobs, labels: {tier: back}}
spec:
  scaleTargetRef: {name: jobs}
  minReplicaCount: 1
  maxReplicaCount: 4
  cooldownPeriod: 60
  triggers:
  - {type: cron, metadata: {timezone: UTC, start: 0 8 * * *, end: 0 18 * * *, desiredReplicas: '3'}}
  - type: prometheus
    name: queue
    metadata: {serverAddress: 'http://prometheus', query: sum(queue), threshold: '10', activationThreshold: '2'}
";

const WEB: &str = "apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}";
const JOBS: &str = "apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: jobs}";

struct Tree(TempDir);

impl Tree {
    /// Writes the bases, and then `prod/kustomization.yaml` and the files after it. `WEB` and `JOBS` stand for the first
    /// fields of a patch.
    fn new(overlay: &str) -> Self {
        let tree = Self(TempDir::new().unwrap());
        fs::create_dir(tree.0.path().join(".git")).unwrap();
        let overlay = overlay.replace("WEB", WEB).replace("JOBS", JOBS);
        for file in format!("{BASES}== prod/kustomization.yaml\n{overlay}")
            .split("\n== ")
            .skip(1)
        {
            let (path, text) = file.split_once('\n').unwrap();
            let path = tree.0.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, format!("{text}\n")).unwrap();
        }
        tree
    }

    async fn run(&self, script: &str) -> (i32, String, String) {
        let kubectl = Versions::default().locate(Program::Kubectl).unwrap();
        let mut bash = without_cluster("bash");
        bash.current_dir(&self.0).env("PATH", path_with(&[kubectl, plugin()]));
        output_of(&mut bash, &["-ec", script], b"").await
    }

    async fn ok(&self, script: &str) -> String {
        let (code, output, errors) = self.run(script).await;
        assert_eq!(code, 0, "{script}: {output}{errors}");
        output
    }

    /// Returns the MetricAutoscalers of an overlay. Any old autoscaler is converted after Kustomize has rendered it.
    async fn meaning(&self, overlay: &str) -> BTreeMap<String, Value> {
        let rendered = self.ok(&format!("kubectl kustomize {overlay}")).await;
        let (_, converted, _) = super::mas(&["convert", "-f", "-"], rendered.as_bytes()).await;
        let objects = autoscalers(&converted.replace("mode: DryRun", "mode: Active")).into_iter();
        objects
            .map(|it| (it["metadata"]["name"].as_str().unwrap().to_owned(), it))
            .collect()
    }

    /// Returns the rule, the severity, the file and the line of each finding.
    async fn findings(&self, arguments: &str) -> Vec<String> {
        let (code, output, errors) = self
            .run(&format!(
                "kubectl-mas lint -o json --ignore UnreachableTarget {arguments}"
            ))
            .await;
        let findings: Vec<Value> = serde_json::from_str(&output).expect(&errors);
        assert_eq!(
            code == 1,
            findings.iter().any(|it| it["severity"] == "error"),
            "{errors}"
        );
        let short = |it: &Value| format!("{} {} {}:{}", it["rule"], it["severity"], it["file"], it["line"]);
        findings.iter().map(|it| short(it).replace('"', "")).collect()
    }
}

/// Returns the target and the bounds of each autoscaler.
fn summary(autoscalers: &BTreeMap<String, Value>) -> String {
    let one = |it: &Value| {
        let spec = &it["spec"];
        let min = spec["minReplicas"].as_u64().unwrap_or(1);
        format!(
            "{} {min}-{}",
            spec["scaleTargetRef"]["name"].as_str().unwrap(),
            spec["maxReplicas"]
        )
    };
    autoscalers.values().map(one).collect::<Vec<_>>().join(", ")
}

#[rstest]
#[case::merge_with_a_target(
    "web 4-15",
    "resources: [../web]
patches:
- {path: bounds.yaml, target: {kind: HorizontalPodAutoscaler, name: web}}
== prod/bounds.yaml
{WEB, spec: {minReplicas: 4, maxReplicas: 15}}"
)]
#[case::merges_in_one_file(
    "api 2-7, jobs 0-9",
    "resources: [../api, ../jobs]
patchesStrategicMerge: [all.yaml]
== prod/all.yaml
{JOBS, spec: {minReplicaCount: 0, maxReplicaCount: 9}}
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: {name: api}
spec: {maxReplicas: 7, targetCPUUtilizationPercentage: 80}"
)]
#[case::inline_merges_replace_lists("jobs 1-100, web 1-2", "resources: [../web, ../jobs]
patches:
- patch: |
    # memory only
    {WEB, spec: {metrics: [{type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 1Gi}}}]}}
    ---
    {JOBS, spec: {maxReplicaCount: null, triggers: [{type: cpu, metricType: Utilization, metadata: {value: '70'}}]}}")]
#[case::json_with_moved_fields_and_indices(
    "jobs 2-20",
    "resources: [../jobs]
patchesJson6902:
- path: jobs.yaml
  target: {group: keda.sh, version: v1alpha1, kind: ScaledObject, name: jobs}
== prod/jobs.yaml
- {op: replace, path: /spec/minReplicaCount, value: 2}
- {op: replace, path: /spec/maxReplicaCount, value: 20}
- {op: replace, path: /spec/triggers/1/metadata/threshold, value: '2.5'}
- {op: replace, path: /spec/triggers/0/metadata/desiredReplicas, value: '8'}
- {op: add, path: /spec/advanced, value: {horizontalPodAutoscalerConfig: {behavior: {scaleUp: {selectPolicy: Min}}}}}"
)]
#[case::json_without_an_equivalent(
    "jobs 1-4",
    r#"resources: [../jobs]
patches:
- target: {group: keda.sh}
  patch: '[{"op": "replace", "path": "/spec/triggers/1/metadata/serverAddress", "value": "http://other"}]'"#
)]
#[case::json_without_an_equivalent_for_two(
    "jobs 1-4, mail 0-100",
    "resources: [../jobs, ../api/mail]
patches:
- target: {kind: ScaledObject}
  patch: '- {op: add, path: /spec/triggers/0/useCachedMetrics, value: true}'
== api/mail/kustomization.yaml
resources: [mail.yaml]
== api/mail/mail.yaml
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: mail}
spec: {scaleTargetRef: {name: mail}, triggers: [{type: prometheus, metadata: {serverAddress: 'http://prometheus', query: sum(mail), threshold: '1'}}]}"
)]
#[case::one_patch_with_different_results(
    "api 2-3, web 1-2",
    "resources: [../web, ../api]
patches:
- target: {kind: HorizontalPodAutoscaler}
  patch: '- {op: add, path: /spec/targetCPUUtilizationPercentage, value: 90}'"
)]
#[case::pattern_over_both_kinds(
    "api 2-3, jobs 1-4, web 1-2",
    "resources: [../web, ../api, ../jobs]
patches:
- target: {kind: HorizontalPodAutoscaler|ScaledObject|Deployment, name: (web|jobs).*}
  patch: '- {op: add, path: /metadata/annotations, value: {team: shop}}'"
)]
#[case::kind_beside_the_other_kind(
    "api 2-8, jobs 1-4, web 1-8",
    "resources: [../web, ../api, ../jobs]
patches:
- target: {kind: HorizontalPodAutoscaler}
  patch: '- {op: replace, path: /spec/maxReplicas, value: 8}'"
)]
#[case::scaled_object_that_resembles_an_hpa(
    "api 2-8, jobs 1-4",
    "resources: [../jobs, ../api]
patches:
- target: {kind: HorizontalPodAutoscaler}
  patch: '- {op: replace, path: /spec/maxReplicas, value: 8}'
== jobs/all.yaml
{JOBS, spec: {scaleTargetRef: {name: jobs}, minReplicaCount: 1, maxReplicaCount: 4, triggers: [{type: cpu, metricType: Utilization, metadata: {value: '70'}}]}}"
)]
#[case::labels(
    "jobs 1-6, web 1-5",
    "resources: [../web, ../jobs]
patches:
- target: {group: autoscaling, labelSelector: tier in (front)}
  patch: '{WEB, spec: {maxReplicas: 5}}'
- target: {labelSelector: tier=back}
  patch: '- {op: replace, path: /spec/maxReplicaCount, value: 6}'"
)]
#[case::deletion(
    "api 2-3",
    "resources: [../web, ../api, ../jobs]
patches:
- patch: '{WEB, $patch: delete}'
- {patch: '{JOBS, $patch: delete}', target: {kind: ScaledObject}}"
)]
#[case::component(
    "api 3-30, web 3-30",
    "resources: [../web, ../api]
components: [../large]
== large/kustomization.yaml
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: HorizontalPodAutoscaler}
  patch: '{WEB, spec: {minReplicas: 3, maxReplicas: 30}}'
== staging/kustomization.yaml
{resources: [../web], components: [../large]}"
)]
#[case::renamed_targets(
    "prod-api-eu 2-3, prod-web-eu 1-9",
    "resources: [../eu]
namePrefix: prod-
patches:
- patch: '{WEB, spec: {maxReplicas: 9}}'
== eu/kustomization.yaml
{resources: [../web, ../api], nameSuffix: -eu, namespace: eu}"
)]
#[case::target_renamed_by_a_patch(
    "shop 1-2",
    "resources: [../web]
patches:
- {target: {kind: Deployment}, patch: '- {op: replace, path: /metadata/name, value: shop}'}"
)]
#[case::own_configuration_of_names(
    "prod-jobs 1-4",
    "resources: [../jobs]
namePrefix: prod-
configurations: [keda.yaml]
== prod/keda.yaml
nameReference: [{kind: Deployment, fieldSpecs: [{kind: ScaledObject, path: spec/scaleTargetRef/name}]}]"
)]
#[case::replacements(
    "api 2-3, jobs 1-3, web 1-3",
    "resources: [../web, ../api, ../jobs]
replacements:
- source: {kind: HorizontalPodAutoscaler, name: api, fieldPath: spec.maxReplicas}
  targets:
  - select: {kind: ScaledObject}
    fieldPaths: [spec.maxReplicaCount]
  - select: {kind: HorizontalPodAutoscaler}
    reject: [{name: api}]
    fieldPaths: [spec.maxReplicas]"
)]
#[case::transformer(
    "web 1-6",
    "resources: [../web]
transformers: [patch.yaml]
== prod/patch.yaml
apiVersion: builtin
kind: PatchTransformer
metadata: {name: bounds}
target: {kind: HorizontalPodAutoscaler}
patch: '- {op: replace, path: /spec/maxReplicas, value: 6}'"
)]
#[tokio::test]
async fn overlay_keeps_its_meaning_after_each_step_of_a_migration(#[case] expected: &str, #[case] overlay: &str) {
    let tree = Tree::new(overlay);
    let before = tree.meaning("prod").await;
    assert_eq!(summary(&before), expected);
    // All at once, and one workload after the other.
    let mut steps = vec!["web", "jobs", "api"];
    steps.retain(|base| overlay.contains(&format!("../{base}")));
    let mut migrations = vec![(tree, vec!["."])];
    migrations.extend((steps.len() > 1).then(|| (Tree::new(overlay), steps)));
    for (tree, steps) in migrations {
        for step in steps {
            tree.ok(&format!("kubectl-mas convert -R -f {step} --write")).await;
            assert_eq!(tree.meaning("prod").await, before, "after {step}");
            assert_eq!(tree.findings("-R -f .").await, [""; 0], "after {step}");
        }
        let rendered = tree.ok("kubectl kustomize prod").await;
        assert_eq!(json!(autoscalers(&rendered)), json!(Vec::from_iter(before.values())));
        assert_eq!(tree.findings("-k prod").await, [""; 0]);
    }
}

const PROD: &str = "resources: [../web]
namePrefix: prod-
patches:
# for the peak
- path: bounds.yaml
  target:
    kind: HorizontalPodAutoscaler
== prod/bounds.yaml
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  maxReplicas: 15 # agreed";

#[tokio::test]
async fn steps_of_the_guide_keep_the_bounds_and_the_renamed_target() {
    let tree = Tree::new(PROD);
    tree.ok("mkdir apps overlays; mv web apps; mv prod overlays/production")
        .await;
    tree.ok("sed -i 's,../web,../../apps/web,' overlays/production/kustomization.yaml")
        .await;
    tree.ok(&marked("kustomize-convert").concat()).await;
    let rendered = autoscalers(&tree.ok("kubectl kustomize overlays/production").await);
    let spec = &rendered[0]["spec"];
    let got = json!([spec["mode"], spec["scaleTargetRef"]["name"], spec["maxReplicas"]]);
    assert_eq!(got, json!(["Active", "prod-web", 15]));
}

/// Converts only the base, as a user does who ignores the warnings.
const ONLY_THE_BASE: &str = "kubectl mas convert -f web/all.yaml >new; sed s/DryRun/Active/ new >web/all.yaml";

#[tokio::test]
async fn converting_a_base_names_each_other_place_with_its_new_text() {
    let tree = Tree::new(PROD);
    let (code, _, errors) = tree.run("kubectl mas convert -f web/all.yaml").await;
    assert_eq!(code, 0);
    for text in [
        "+++ prod/kustomization.yaml",
        " # for the peak\n - path: bounds.yaml\n   target:\n-    kind: HorizontalPodAutoscaler\n+    kind: MetricAutoscaler\n",
        "+++ prod/bounds.yaml",
        "+++ web/metricautoscaler-names.yaml",
        "prod/kustomization.yaml renames the target of HorizontalPodAutoscaler web to prod-web",
    ] {
        assert_contains(&errors, text);
    }
    let patch = "apiVersion: metricautoscaler.dev/v1beta1\nkind: MetricAutoscaler\nmetadata: {name: web}\nspec:\n  maxReplicas: 15 # agreed\n";
    assert_eq!(tree.ok("kubectl mas convert -f prod/bounds.yaml").await, patch);
    let alone = tree.ok("kubectl mas convert -f - <prod/bounds.yaml").await;
    assert_eq!(autoscalers(&alone), autoscalers(patch));
}

#[tokio::test]
async fn lint_fails_if_only_the_base_was_converted_and_its_remedy_restores_the_overlay() {
    let tree = Tree::new(PROD);
    let before = tree.meaning("prod").await;
    tree.ok(ONLY_THE_BASE).await;
    assert_eq!(summary(&tree.meaning("prod").await), "web 1-2");
    assert_eq!(
        tree.findings("-R -f .").await,
        ["StalePatch error prod/kustomization.yaml:5"]
    );
    let findings = tree.findings("-k prod").await;
    assert!(
        matches!(&findings[..], [one] if one.starts_with("TargetNotFound error")),
        "{findings:?}"
    );
    tree.ok("kubectl mas convert -R -f . --write").await;
    assert_eq!(tree.meaning("prod").await, before);
    assert_eq!(
        [tree.findings("-R -f .").await, tree.findings("-k prod").await].concat(),
        [""; 0]
    );
}

#[rstest]
#[case::no_target("resources: [../web]\npatches: [{patch: '{WEB, spec: {maxReplicas: 5}}'}]", true)]
#[case::one_of_two_names(
    "resources: [../web, ../api]
patches: [{patch: '{WEB, spec: {maxReplicas: 5}}', target: {kind: HorizontalPodAutoscaler, name: web|api}}]",
    true
)]
#[case::all_of_a_kind(
    "resources: [../web, ../api]
patches: [{patch: '{WEB, spec: {maxReplicas: 5}}', target: {kind: HorizontalPodAutoscaler}}]",
    true
)]
#[case::hpa_that_stays(
    "resources: [../web, ../api]
patches: [{patch: '{WEB, spec: {maxReplicas: 5}}', target: {kind: HorizontalPodAutoscaler, name: api}}]",
    false
)]
#[tokio::test]
async fn lint_finds_only_the_references_that_have_lost_their_autoscaler(#[case] overlay: &str, #[case] is_stale: bool) {
    let tree = Tree::new(overlay);
    tree.ok(ONLY_THE_BASE).await;
    let expected = is_stale.then_some("StalePatch error prod/kustomization.yaml:2");
    assert_eq!(tree.findings("-R -f .").await, Vec::from_iter(expected));
    if is_stale {
        tree.ok("kubectl mas convert -R -f . --write").await;
        assert_eq!(tree.meaning("prod").await["web"]["spec"]["maxReplicas"], 5);
    }
}

#[rstest]
#[case::replacement(
    "replacements:
- {sourceValue: '5', targets: [{select: {kind: HorizontalPodAutoscaler, name: web}, fieldPaths: [spec.maxReplicas]}]}",
    "select the kind MetricAutoscaler",
    "s/HorizontalPod/Metric/",
    "api 2-3, web 1-5"
)]
#[case::copied_patch(FOR_ALL_HPAS, "add a copy", "3{p;s/HorizontalPod/Metric/}", "api 2-5, web 1-5")]
#[case::named_patch(FOR_ALL_HPAS, "add a name", "s/kind:/name: api, kind:/", "api 2-5, web 1-2")]
#[tokio::test]
async fn lint_fails_on_a_reference_that_only_the_user_can_repair(
    #[case] overlay: &str,
    #[case] remedy: &str,
    #[case] edit: &str,
    #[case] expected: &str,
) {
    let tree = Tree::new(&format!("resources: [../web, ../api]\n{overlay}"));
    tree.ok(ONLY_THE_BASE).await;
    assert_eq!(
        tree.findings("-R -f .").await,
        ["StalePatch error prod/kustomization.yaml:3"]
    );
    for command in ["lint -R -f .", "convert -f web --write"] {
        let (code, output, errors) = tree.run(&format!("kubectl mas {command}")).await;
        assert_eq!(code, 1, "{errors}");
        assert_contains(&(output + &errors), remedy);
    }
    tree.ok(&format!("sed -i '{edit}' prod/kustomization.yaml")).await;
    assert_eq!(summary(&tree.meaning("prod").await), expected);
    assert_eq!(tree.findings("-R -f .").await, [""; 0]);
}

const FOR_ALL_HPAS: &str = "patches:
- {target: {kind: HorizontalPodAutoscaler}, patch: '- {op: replace, path: /spec/maxReplicas, value: 5}'}";

#[tokio::test]
async fn overlay_in_a_hidden_directory_is_converted() {
    let tree = Tree::new(PROD);
    tree.ok("mkdir .deploy; mv web prod .deploy; kubectl mas convert -f .deploy/web --write")
        .await;
    assert_eq!(summary(&tree.meaning(".deploy/prod").await), "prod-web 1-15");
}

#[rstest]
#[case::base("jobs", "paused-replicas: '0'", ["Paused", "Paused"])]
#[case::overlay("prod", "paused-replicas: '0'", ["Active", "Paused"])]
#[case::flag("jobs", "paused: 'true'", ["Paused", "Paused"])]
#[case::ended("jobs", "paused: 'false'", ["Active", "Active"])]
#[tokio::test]
async fn paused_scaled_object_stays_paused(#[case] place: &str, #[case] pause: &str, #[case] modes: [&str; 2]) {
    let tree = Tree::new(
        "resources: [../jobs]
patches: [{path: all.yaml}]
== prod/all.yaml
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: jobs, labels: {tier: back}}",
    );
    let annotations = format!("annotations: {{autoscaling.keda.sh/{pause}}}");
    tree.ok(&format!("sed -i \"s,labels:,{annotations}\\, &,\" {place}/all.yaml"))
        .await;
    tree.ok("kubectl mas convert -f jobs --write").await;
    for (overlay, mode) in ["jobs", "prod"].into_iter().zip(modes) {
        let rendered = autoscalers(&tree.ok(&format!("kubectl kustomize {overlay}")).await);
        assert_eq!(rendered[0]["spec"]["mode"], mode, "{overlay}");
    }
}

#[rstest]
#[case::every_overlay("../lean", 0)]
#[case::one_overlay("", 1)]
#[tokio::test]
async fn r22_replicas_are_reported_unless_every_overlay_removes_them(#[case] component: &str, #[case] count: usize) {
    let tree = Tree::new(&format!(
        "resources: [../web]
components: [{component}]
== dev/kustomization.yaml
resources: [../web]
patches: [{{target: {{kind: Deployment}}, patch: '- {{op: remove, path: /spec/replicas}}'}}]
== lean/kustomization.yaml
kind: Component
patches: [{{patch: '{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{replicas: null}}}}'}}]"
    ));
    tree.ok("sed -i 's/selector:/replicas: 2, &/' web/all.yaml").await;
    let rendered = tree.ok("kubectl kustomize dev; kubectl kustomize prod").await;
    assert_eq!(rendered.matches("replicas: 2").count(), count);
    assert_eq!(
        tree.findings("-R -f .").await,
        vec!["TwoWriters warning ./web/all.yaml:4"; count]
    );
}

#[rstest]
#[case::path("web", "p-", 0)]
#[case::templated_prefix("web", "{{env}}-", 0)]
#[case::templated_path("{{path}}", "p-", 1)]
#[tokio::test]
async fn application_set_is_converted_or_fails_the_command(
    #[case] path: &str,
    #[case] prefix: &str,
    #[case] code: i32,
) {
    let mut kustomize: Value = serde_saphyr::from_str(FOR_ALL_HPAS).unwrap();
    kustomize["namePrefix"] = prefix.into();
    let spec = json!({"template": {"spec": {"source": {"path": path, "kustomize": kustomize}}}});
    let set = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "ApplicationSet", "spec": spec});
    let tree = Tree::new(&format!("resources: []\n== set.json\n{set}"));
    let (got, _, errors) = tree.run("kubectl mas convert -f web --write").await;
    assert_eq!(got, code, "{errors}");
    if code == 1 {
        return assert_contains(&errors, "set.json:1 cannot be followed");
    }
    // Argo CD adds these fields to the kustomization.
    let set: Value = serde_json::from_str(&tree.ok("cat set.json").await).unwrap();
    let mut kustomization = set["spec"]["template"]["spec"]["source"]["kustomize"].clone();
    (kustomization["resources"], kustomization["namePrefix"]) = (json!(["../web"]), json!("p-"));
    fs::write(tree.0.path().join("prod/kustomization.yaml"), kustomization.to_string()).unwrap();
    assert_eq!(summary(&tree.meaning("prod").await), "p-web 1-5");
}

#[rstest]
#[case::workload_of_the_chart("web/autoscaler.yaml", 0)]
#[case::workload_in_a_file("web/all.yaml", 1)]
#[tokio::test]
async fn patch_beside_a_chart_is_stale_only_if_the_workload_is_in_a_file(#[case] resource: &str, #[case] count: usize) {
    let tree = Tree::new(&format!(
        "resources: [../{resource}]\nhelmCharts: [{{name: web}}]\npatches: [{{patch: '{{WEB, $patch: delete}}'}}]"
    ));
    tree.ok(&format!(
        "{ONLY_THE_BASE}; sed 1,/---/d web/all.yaml >web/autoscaler.yaml"
    ))
    .await;
    assert_eq!(tree.findings("-R -f .").await.len(), count);
}

#[tokio::test]
async fn replicas_are_no_fault_in_the_overlay_whose_application_ignores_them() {
    let tree = Tree::new(
        "{resources: [../web], replicas: [{name: web, count: 2}]}
== staging/kustomization.yaml
resources: [../prod]
== argo.yaml
apiVersion: argoproj.io/v1alpha1
kind: Application
spec:
  source: {path: prod}
  ignoreDifferences: [{group: apps, kind: Deployment, jsonPointers: [/spec/replicas]}]
  syncPolicy: {syncOptions: [RespectIgnoreDifferences=true]}",
    );
    assert_eq!(tree.findings("-k prod").await, [""; 0]);
    assert_eq!(
        tree.findings("-k staging").await,
        ["TwoWriters warning kustomize staging:6"]
    );
}

#[tokio::test]
async fn replicas_are_no_fault_in_the_overlay_from_which_flux_removes_them() {
    let tree = Tree::new(
        "{resources: [../web], replicas: [{name: web, count: 2}]}
== flux.yaml
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
spec: {path: prod, patches: [{target: {kind: Deployment}, patch: '- {op: remove, path: /spec/replicas}'}]}",
    );
    assert_eq!(tree.findings("-k prod").await, [""; 0]);
    tree.ok("rm flux.yaml").await;
    assert_eq!(tree.findings("-k prod").await.len(), 1);
}

#[tokio::test]
async fn target_from_a_helm_release_is_no_fault_beside_a_prefix() {
    let tree = Tree::new(
        "resources: [../api, all.yaml]
namePrefix: prod-
== prod/all.yaml
{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: web}, spec: {releaseName: web}}
---
{WEB, spec: {maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}",
    );
    tree.ok("kubectl mas convert -R -f . --write").await;
    assert_eq!(summary(&tree.meaning("prod").await), "prod-api 2-3, web 1-5");
    assert_eq!(tree.findings("-k prod").await, [""; 0]);
}

#[rstest]
#[case::trigger_without_a_query("the trigger azure-queue cannot be converted", "resources: [../web, ../jobs]
patches:
- {target: {kind: ScaledObject}, patch: '- {op: add, path: /spec/triggers/-, value: {type: azure-queue, metadata: {}}}'}")]
#[case::replacement_in_a_trigger(
    "set that field with a patch",
    "resources: [../web, ../jobs]
replacements: [{sourceValue: '5', targets: [{select: {kind: ScaledObject}, fieldPaths: [spec.triggers.1.metadata.threshold]}]}]"
)]
#[case::patch_that_would_reach_it(
    "would have spec.maxReplicas: 7 in place of 4",
    "resources: [../web, ../jobs]
patches:
- {target: {kind: MetricAutoscaler, name: jobs}, patch: '- {op: replace, path: /spec/maxReplicas, value: 7}'}"
)]
#[tokio::test]
async fn autoscaler_stays_with_an_error_if_an_overlay_would_change(#[case] why: &str, #[case] overlay: &str) {
    let tree = Tree::new(overlay);
    let files = "cat jobs/* prod/*";
    let before = tree.ok(files).await;
    let (code, output, errors) = tree.run("kubectl mas convert -R -f . --write").await;
    assert_eq!((code, output.as_str()), (1, "api/all.yaml\nweb/all.yaml\n"), "{errors}");
    assert_contains(&errors, "ScaledObject jobs (jobs/all.yaml) was not converted");
    assert_contains(&errors, why);
    assert_eq!(tree.ok(files).await, before);
}

#[tokio::test]
async fn patches_of_flux_and_argo_cd_are_converted_and_other_references_are_named() {
    let patches = "[{target: {kind: ScaledObject}, patch: '- {op: add, path: /spec/maxReplicaCount, value: 9}'}]";
    let tree = Tree::new(&format!(
        "resources: [../jobs]
== cluster/flux.yaml
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
spec:
  healthChecks: [{{kind: ScaledObject, name: jobs}}]
  path: ./prod
  patches: {patches}
== cluster/argo.yaml
apiVersion: argoproj.io/v1alpha1
kind: Application
spec: {{source: {{path: prod, kustomize: {{patches: {patches}}}}}}}"
    ));
    let (code, _, errors) = tree.run("kubectl mas convert -f jobs --write").await;
    assert_eq!(code, 0, "{errors}");
    assert_contains(&errors, "cluster/flux.yaml:4 also names a ScaledObject jobs");
    for (file, pointer) in [("flux", "/spec/patches"), ("argo", "/spec/source/kustomize/patches")] {
        let object: Value = serde_saphyr::from_str(&tree.ok(&format!("cat cluster/{file}.yaml")).await).unwrap();
        // Both tools add their patches to a kustomization.
        let kustomization = json!({"resources": ["../prod"], "patches": object.pointer(pointer)});
        fs::write(
            tree.0.path().join("cluster/kustomization.yaml"),
            kustomization.to_string(),
        )
        .unwrap();
        let rendered = autoscalers(&tree.ok("kubectl kustomize cluster").await);
        assert_eq!(
            [&rendered[0]["kind"], &rendered[0]["spec"]["maxReplicas"]],
            [&json!(KIND), &json!(9)]
        );
    }
}
