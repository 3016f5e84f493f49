//! The built-in roles `view`, `edit` and `admin` include permissions for autoscalers, by aggregation.

use autoscaler_testkit::wait::eventually;

use super::rendered::directory;
use crate::shared::plane;
use crate::test_env::DEADLINE;

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn view_role_can_only_read_autoscalers_while_edit_and_admin_can_write_them() {
    let plane = plane().await;
    let roles = directory("crd").join("user_roles.yaml");
    // Retry, because other tests may be applying the same roles.
    eventually("the roles are applied", DEADLINE, || async {
        plane.apply_file(&roles).await.map_err(|error| error.to_string())
    })
    .await;
    let namespace = plane.namespace("people").await.unwrap();
    let in_namespace = format!("--namespace={namespace}");
    for (role, may) in [
        ("view", ["yes", "no"]),
        ("edit", ["yes", "yes"]),
        ("admin", ["yes", "yes"]),
    ] {
        let (to_role, user) = (format!("--clusterrole={role}"), format!("--user={role}er"));
        let create = ["create", "rolebinding", role, &in_namespace, &to_role, &user];
        assert!(plane.kubectl(&create).await.unwrap().success);
        for (verbs, expected) in [["list", "watch"], ["create", "delete"]].into_iter().zip(may) {
            for verb in verbs {
                let who = format!("--as={role}er");
                let can_i = [
                    "auth",
                    "can-i",
                    verb,
                    "metricautoscalers.metricautoscaler.dev",
                    &in_namespace,
                    &who,
                ];
                // Role aggregation adds the rules after a short delay.
                eventually(&format!("{role}: may {verb} is {expected}"), DEADLINE, || async {
                    let printed = plane.kubectl(&can_i).await.unwrap().stdout;
                    (printed.trim() == expected).then_some(()).ok_or(printed)
                })
                .await;
            }
        }
        let who = format!("--as={role}er");
        let can_i = [
            "auth",
            "can-i",
            "patch",
            "metricautoscalers.metricautoscaler.dev",
            "--subresource=status",
            &in_namespace,
            &who,
        ];
        assert_eq!(plane.kubectl(&can_i).await.unwrap().stdout.trim(), "no", "{role}");
    }
}
