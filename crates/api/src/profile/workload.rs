//! Recognizes a StatefulSet that runs a profile's application (M25).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::ProfileSpec;
use crate::limits::MAX_OBJECT_NAME;

/// The StatefulSets that run a profile's application.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Recognize {
    /// The names of the application's images, without registry, path and tag: 1 to 16.
    ///
    /// Example: `[vernemq]`
    #[schemars(length(min = 1, max = 16), inner(length(min = 1, max = MAX_OBJECT_NAME)))]
    pub images: Vec<String>,
    /// Whether only a StatefulSet with volumeClaimTemplates counts, because members without them hold no data. Default
    /// false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only_with_claims: Option<bool>,
    /// A preStop hook that leaves the cluster keeps the data only if it has one of these flags: at most 16. Default: it
    /// needs none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "crate::omit::empty_if_null")]
    #[schemars(length(max = 16), inner(length(min = 1, max = MAX_OBJECT_NAME)))]
    pub hook_flags: Vec<String>,
}

/// The parts of a StatefulSet that show whether removing a pod loses data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Workload {
    /// The names of the images of all containers but the sidecars.
    pub images: Vec<String>,
    /// The commands and paths of all preStop hooks.
    hooks: String,
    has_claims: bool,
    /// Whether the pods have claims that a scale-down does not delete.
    pub keeps_claims: bool,
}

impl Workload {
    /// Reads the `spec` of a StatefulSet. A container is a sidecar if it is not the pod's default container, and mounts
    /// none of the claims.
    pub fn from_spec(spec: &Value) -> Self {
        let template = &spec["template"];
        let containers = list(&template["spec"]["containers"]);
        let claims = list(&spec["volumeClaimTemplates"]);
        let named = &template["metadata"]["annotations"]["kubectl.kubernetes.io/default-container"];
        let default = containers.iter().position(|it| it["name"] == *named).unwrap_or(0);
        let is_claim = |mount: &Value| claims.iter().any(|claim| claim["metadata"]["name"] == mount["name"]);
        let mut images = Vec::new();
        let mut hooks = Vec::new();
        for (index, container) in containers.iter().enumerate() {
            if index == default || list(&container["volumeMounts"]).iter().any(is_claim) {
                let image = container["image"].as_str().and_then(|it| it.rsplit('/').next());
                images.extend(image.and_then(|it| it.split([':', '@']).next()).map(str::to_owned));
            }
            let hook = &container["lifecycle"]["preStop"];
            let texts = list(&hook["exec"]["command"]).iter().chain([&hook["httpGet"]["path"]]);
            hooks.extend(texts.filter_map(Value::as_str));
        }
        Self {
            images,
            hooks: hooks.join(" "),
            has_claims: !claims.is_empty(),
            keeps_claims: !claims.is_empty() && spec["persistentVolumeClaimRetentionPolicy"]["whenScaled"] != "Delete",
        }
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl ProfileSpec {
    /// Returns whether a workload runs this profile's application, and would lose data without `spec.membership`.
    pub fn is_needed_by(&self, workload: &Workload) -> bool {
        self.recognize.as_ref().is_some_and(|recognize| {
            let mut words = workload
                .hooks
                .split(|it: char| !it.is_ascii_alphanumeric() && !"-_".contains(it));
            let flags = &recognize.hook_flags;
            let has_flag = flags.is_empty() || words.any(|word| flags.iter().any(|flag| flag == word));
            workload.images.iter().any(|image| recognize.images.contains(image))
                && (workload.has_claims || recognize.only_with_claims != Some(true))
                && !(has_flag && self.leave_in_hook(workload).is_some())
        })
    }

    /// Returns the command with which a preStop hook removes a member from its cluster, if one does.
    ///
    /// A hook matches if it contains the last two segments of the commit's path, such as `cluster leave` for
    /// `/api/v1/cluster/leave`.
    pub fn leave_in_hook(&self, workload: &Workload) -> Option<String> {
        let commit = self.drain.iter().flatten().find(|step| step.commits == Some(true))?;
        let mut segments = commit.act.http.path.rsplit('/').filter(|it| !it.is_empty());
        let (verb, object) = (segments.next()?, segments.next()?);
        let words = workload.hooks.split(|it: char| !it.is_ascii_alphanumeric());
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        let leaves = words.windows(2).any(|pair| pair == [object, verb]);
        leaves.then(|| format!("{object} {verb}"))
    }
}
