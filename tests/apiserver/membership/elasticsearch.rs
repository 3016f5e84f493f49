//! Nodes of Elasticsearch, or rather of its double, as `examples/elasticsearch` has them: they leave and come by the profile that is
//! applied with them.

use std::fs;
use std::path::{Path, PathBuf};

use autoscaler_api::conditions::reason;
use autoscaler_testkit::elasticsearch::{exclude, excluded, shards};
use autoscaler_testkit::kubelet::sets::{SetOptions, elasticsearch};
use autoscaler_testkit::wait::patiently;

use super::member_cluster::{MemberCluster, PATIENCE};
use crate::shared::{operator_binary, repository};
use crate::test_env::TestEnv;

impl MemberCluster {
    async fn elasticsearch(name: &str, members: u32) -> Self {
        let program = operator_binary().with_file_name("elasticsearch-double");
        let set = |options: &SetOptions<'_>, files: &Path| elasticsearch(options, files, &program).unwrap();
        let cluster = Box::pin(Self::raise(name, members, "Delete", set)).await;
        cluster.give_rights().await;
        cluster
    }

    /// Where the nodes keep their cluster.
    fn elasticsearch_cluster(&self) -> PathBuf {
        self.kubelet.directory().join("files")
    }

    /// The profile of the example, under a name of this test environment.
    async fn elasticsearch_profile(&self) -> String {
        let name = self.env.cluster_name();
        let example = fs::read_to_string(repository().join("examples/elasticsearch/profile.yaml")).unwrap();
        let own = example.replacen("  name: elasticsearch\n", &format!("  name: {name}\n"), 1);
        assert_ne!(own, example);
        self.env.plane.apply(&own).await.unwrap();
        name
    }

    /// So many nodes, each with data.
    async fn wait_data(&self, nodes: u32) {
        self.wait_pods(nodes).await;
        for ordinal in 0..nodes {
            let name = format!("broker-{ordinal}");
            patiently(&format!("{name} has data"), PATIENCE, || async {
                shards(&self.elasticsearch_cluster(), &name).unwrap() > 0
            })
            .await;
        }
        self.wait_rest().await;
    }
}

#[tokio::test]
async fn every_file_of_the_example_is_accepted_without_a_warning() {
    let env = TestEnv::new("elasticsearch-files").await;
    for file in ["profile.yaml", "workload.yaml", "autoscaler.yaml"] {
        let path = repository().join("examples/elasticsearch").join(file);
        let (path, namespace) = (path.display().to_string(), env.namespace.as_str());
        let arguments = ["apply", "--dry-run=server", "-n", namespace, "-f", &path];
        let output = env.plane.kubectl(&arguments).await.unwrap();
        assert!(output.success && output.stderr.is_empty(), "{file}: {}", output.stderr);
    }
}

#[tokio::test]
async fn m21_a_node_of_elasticsearch_leaves_and_the_next_of_its_name_gets_data() {
    let cluster = MemberCluster::elasticsearch("elasticsearch", 4).await;
    let state = cluster.elasticsearch_cluster();
    exclude(&state, "retired").unwrap();
    let _operator = cluster.env.operator().await;
    cluster
        .autoscale_by(&cluster.elasticsearch_profile().await, 300.0)
        .await;
    cluster.wait_data(3).await;
    assert_eq!(excluded(&state).unwrap(), "retired");

    cluster.env.set_load(400.0).await;
    cluster.wait_data(4).await;
    assert_eq!(excluded(&state).unwrap(), "retired");
    let aborted = cluster.env.events("broker", reason::OPERATION_ABORTED).await;
    assert!(aborted.is_empty(), "{aborted:#?}");
}
