//! Finds the replica counts at which the `PodDisruptionBudget`s of a workload still allow an eviction.

use std::collections::{BTreeMap, HashMap};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::ResourceExt;
use kube::core::{DynamicObject, Selector, SelectorExt};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::manifest::{BUDGET, Manifest};

/// A budget, and its selector. That is `None` if it is invalid, and so may select any pod.
type Selecting = (Value, Option<Selector>);

/// The budgets that could be read.
pub(crate) struct AllBudgets {
    by_namespace: HashMap<String, Vec<Selecting>>,
    /// The reason why there may be others.
    doubt: Option<&'static str>,
}

impl AllBudgets {
    pub(crate) fn from_manifests(manifests: &[Manifest]) -> Self {
        let mut all = Self {
            by_namespace: HashMap::new(),
            doubt: Some("only the PodDisruptionBudgets in the files were read"),
        };
        for budget in manifests.iter().filter(|it| it.kind() == BUDGET) {
            all.add(budget.identity()[0].to_owned(), budget.object.clone());
        }
        all
    }

    /// Adds a budget, unless it has no selector and so selects no pod.
    fn add(&mut self, namespace: String, budget: Value) {
        if let Ok(selector) = serde_json::from_value::<LabelSelector>(budget["spec"]["selector"].clone()) {
            let selecting = (budget, Selector::try_from(selector).ok());
            self.by_namespace.entry(namespace).or_default().push(selecting);
        }
    }

    pub(crate) async fn read_cluster(&mut self, cluster: &Cluster, all_namespaces: bool) {
        let keep = |it: &DynamicObject| {
            let budget = json!({"metadata": {"name": it.name_any()}, "spec": it.data["spec"]});
            (it.namespace().unwrap_or_default(), budget)
        };
        let listed = cluster.pages(("policy", "v1", BUDGET), all_namespaces, None, keep);
        let Ok(Some(budgets)) = listed.await else {
            self.doubt = Some("the PodDisruptionBudgets could not be listed");
            return;
        };
        self.doubt = None;
        for (namespace, budget) in budgets {
            self.add(namespace, budget);
        }
    }

    pub(crate) fn of(&self, namespace: &str, workload: Option<&Value>) -> Budgets {
        let all = self.by_namespace.get(namespace).map_or(&[][..], Vec::as_slice);
        Budgets::new(all, workload, self.doubt)
    }
}

/// The budgets that select the pods of one workload.
#[derive(Debug, Default)]
pub(crate) struct Budgets {
    selecting: Vec<Value>,
    /// The reason why there may be others.
    pub(crate) doubt: Option<&'static str>,
}

impl Budgets {
    /// Chooses among the budgets of the workload's namespace. If its labels are unknown, each may select its pods.
    fn new(all: &[Selecting], workload: Option<&Value>, doubt: Option<&'static str>) -> Self {
        let labels = workload.map(|it| it["spec"]["template"]["metadata"]["labels"].clone());
        let labels: Option<BTreeMap<String, String>> = labels.and_then(|it| serde_json::from_value(it).ok());
        let mut selecting = Vec::new();
        for (budget, selector) in all {
            let selects = match (selector, &labels) {
                (Some(selector), Some(labels)) => selector.matches(labels),
                _ => true,
            };
            if selects {
                selecting.push(budget.clone());
            }
        }
        Self { selecting, doubt }
    }

    /// Returns the name of a budget that allows no eviction at this replica count. The pods of other workloads do not
    /// count, because those may scale down too.
    pub(crate) fn blocking(&self, replicas: u32) -> Option<&str> {
        let blocks = |budget: &&Value| {
            let [available, unavailable] =
                ["minAvailable", "maxUnavailable"].map(|field| pods(&budget["spec"][field], replicas));
            available >= Some(replicas.into()) || unavailable == Some(0)
        };
        let budget = self.selecting.iter().find(blocks)?;
        Some(budget["metadata"]["name"].as_str().unwrap_or_default())
    }
}

/// Converts a number or a percentage to pods. Kubernetes rounds up.
fn pods(written: &Value, replicas: u32) -> Option<u64> {
    let Some(text) = written.as_str() else {
        return written.as_u64();
    };
    match text.trim().strip_suffix('%') {
        Some(percent) => Some(
            percent
                .parse::<u64>()
                .ok()?
                .saturating_mul(replicas.into())
                .div_ceil(100),
        ),
        None => text.trim().parse().ok(),
    }
}
