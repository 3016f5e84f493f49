//! The work of `lint` grows no faster than its input.

use super::*;

const WORKLOAD: &str = "kind: Deployment\nmetadata: {name: web}\nspec: {selector: {}, replicas: 2}\n";
const PATCH: &str = "kind: Deployment\nmetadata: {name: web}\nspec: {replicas: 2}\n";
const DATADOG: &str = "kind: DatadogMetric\nmetadata: {name: m}\n";

#[rstest]
#[case::workloads_of_one_name(WORKLOAD)]
#[case::patches(PATCH)]
#[case::datadog_metrics(DATADOG)]
#[tokio::test]
async fn ten_times_the_directories_take_ten_times_the_reads_of_manifests(#[case] other: &str) {
    let external = "external: {metric: {name: 'datadogmetric@shop:m'}, target: {averageValue: 1}}";
    let autoscaler = valid().replace("resource: {name: cpu, target: {averageUtilization: 120}}", external);
    let text = format!("{autoscaler}---\n{other}");
    let reads = async |count: usize| {
        let parse = |number| manifest::parse(&format!("{number}/web.yaml"), &text, "shop", &mut Vec::new());
        let manifests: Vec<_> = (0..count).flat_map(parse).collect();
        manifest::READS.set(0);
        let mut linter = Linter::new(&manifests, None, &[]);
        let findings = linter.findings(&Filter::default()).await.unwrap();
        assert_eq!(linter.warnings.len(), count);
        assert_eq!(findings.len(), if other == DATADOG { 0 } else { count });
        manifest::READS.get()
    };
    let (few, many) = (reads(10).await, reads(100).await);
    assert!(many <= 11 * few, "{few} and {many}");
}

#[test]
fn only_objects_that_a_command_reads_are_kept() {
    let unrelated = [
        "kind: ConfigMap\ndata: {a: b}\n",
        "kind: CustomResourceDefinition\nspec: {versions: []}\n",
    ];
    let kept = [
        PATCH,
        DATADOG,
        HPA,
        "kind: Rollout\nspec: {template: {}}\n",
        "kind: Component\npatches: []\n",
    ];
    let text = [&unrelated[..], &kept].concat().join("---\n");
    let manifests = manifest::parse("all.yaml", &text, "shop", &mut Vec::new());
    let kinds: Vec<_> = manifests.iter().map(Manifest::kind).collect();
    assert_eq!(
        kinds,
        ["Deployment", "DatadogMetric", manifest::HPA, "Rollout", "Component"]
    );
}
