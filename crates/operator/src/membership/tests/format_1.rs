//! Tests that this version reads a status stored by the oldest supported operator (R16, M9).

use autoscaler_api::Status;
use autoscaler_core::History;
use autoscaler_core::membership::{Leave, Operation, Work};
use autoscaler_member_client::Compiled;

fn stored() -> Status {
    let parsed = autoscaler_api::Spec::parse(&serde_saphyr::from_str(include_str!("format_1.yaml")).unwrap());
    assert_eq!(parsed.status_error, None);
    parsed.status.unwrap()
}

#[test]
fn r16_history_in_format_1_is_read_without_loss() {
    let text = stored().history.unwrap();
    assert_eq!(History::decode(&text).unwrap().encode(), text);
}

#[test]
fn m9_operation_in_format_1_is_read_with_its_profile() {
    let stored = stored().operation.unwrap();
    let operation = Operation::decode(&stored.record).unwrap();
    let (step, committed) = (1, true);
    assert_eq!(operation.work, Work::Leave(Leave::Draining { step, committed }));
    assert_eq!(operation.encode(), stored.record);
    let profile = Compiled::compile(&serde_json::from_str(&stored.profile.unwrap()).unwrap()).unwrap();
    assert_eq!(profile.machine().drain, operation.plan.steps);
}
