//! Fuzzes the profile compiler. Any expression and template must compile or be rejected with its field path, without a
//! panic, abort or hang. A compiled profile must have a stable digest.

use autoscaler_api::profile::ProfileSpec;
use autoscaler_member_client::Compiled;
use serde_json::json;

/// Compiles a profile whose proof is the first line of the input, and whose path is the rest.
pub fn run(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let (expression, path) = text.split_once('\n').unwrap_or((&text, "/members"));
    let spec = json!({
        "member": {"name": "$(pod)", "port": 80},
        "membership": {
            "members": {"http": {"path": path}, "expr": "json"},
            "healthy": {"http": {"path": "/"}, "expr": "json"},
        },
        "drained": {"http": {"path": path, "query": [{"name": path, "value": path}], "body": path}, "expr": expression},
    });
    let spec: ProfileSpec = serde_json::from_value(spec).expect("it has the shape of a profile");
    match Compiled::compile(&spec) {
        Ok(compiled) => assert_eq!(
            Compiled::compile(&compiled.spec().clone())
                .map(|again| again.digest().to_owned())
                .as_deref(),
            Ok(compiled.digest())
        ),
        Err(faults) => {
            assert!(!faults.is_empty());
            assert!(faults.iter().all(|fault| fault.path.starts_with("spec.")), "{faults:?}");
        }
    }
}
