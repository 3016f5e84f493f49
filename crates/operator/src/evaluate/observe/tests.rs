use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::api_server::scripted::ScriptedServer;
use crate::workload::scale_target::Targets;

const BROKER: &str = "/apis/example.com/v1/namespaces/default/brokers/web";

/// Case E83 of the HPA's tests: no metric is read, and the condition names the request that failed.
#[tokio::test(start_paused = true)]
async fn e83_unreadable_scale_is_reported_as_failed_get_scale() {
    let server = ScriptedServer::default();
    let broker = json!({
        "apiVersion": "example.com/v1", "kind": "Broker",
        "metadata": {"name": "web", "namespace": "default", "uid": "u-1", "resourceVersion": "7"},
    });
    server.serve_kinds("example.com/v1", &[("brokers", "Broker")]);
    server.serve_list("/apis/example.com/v1/brokers", std::slice::from_ref(&broker));
    server.serve(BROKER, broker);
    server.refuse(&format!("{BROKER}/scale"), 500);
    let (clock, guard) = ScriptedServer::clock_and_guard();
    let stop = CancellationToken::new();
    let targets = Targets::new(server.client(), guard, clock, None, stop.clone());
    let reference = json!({"apiVersion": "example.com/v1", "kind": "Broker", "name": "web"});
    let reference: ScaleTargetRef = serde_json::from_value(reference).unwrap();

    let error = targets
        .live(&ScriptedServer::clock_and_guard().1, &reference, "default")
        .await
        .unwrap_err();
    let Blocked { reason, message, .. } = Blocked::from_error(&error, Timestamp::UNIX_EPOCH);
    assert_eq!(reason, "FailedGetScale");
    assert!(message.contains("scale") && message.contains("HTTP 500"), "{message}");
    stop.cancel();
}
