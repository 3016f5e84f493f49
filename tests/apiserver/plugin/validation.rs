//! Gives the same objects to `kubectl mas lint` and to the API server. Both must reject the same ones.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{autoscaler, hpa, mas, patched};
use crate::test_env::TestEnv;

/// Changes that apply to the spec of both kinds. Many are invalid, but the test needs no list of which.
const COMMON: &str = "
- {}
- {minReplicas: 2.0}
- {minReplicas: 30}
- {minReplicas: -1}
- {minReplicas: '2'}
- {minReplica: 2}
- {maxReplicas: 0}
- {maxReplicas: null}
- {maxReplicas: 1.5}
- {maxReplicas: 3000000000}
- {targetCPUUtilizationPercentage: 50}
- {scaleTargetRef: {name: deployment/web}}
- {scaleTargetRef: {kind: null}}
- {scaleTargetRef: {apiVersion: v1}}
- {scaleTargetRef: {apiVersion: v1, kind: ReplicationController}}
- {scaleTargetRef: {namespace: shop}}
- {behavior: {}}
- {behavior: {scaledown: {}}}
- {behavior: {scaleDown: {stabilizationWindowSeconds: 3600, selectPolicy: Min}}}
- {behavior: {scaleDown: {stabilizationWindowSeconds: 7200}}}
- {behavior: {scaleDown: {selectPolicy: max}}}
- {behavior: {scaleDown: {policies: []}}}
- {behavior: {scaleUp: {tolerance: '0.05'}}}
- {behavior: {scaleUp: {tolerance: 0.05}}}
- {behavior: {scaleUp: {policies: [{type: Percent, value: 10, periodSeconds: 60}]}}}
- {behavior: {scaleUp: {policies: [{type: Percentage, value: 10, periodSeconds: 60}]}}}
- {behavior: {scaleUp: {policies: [{type: Pods, value: 0, periodSeconds: 60}]}}}
- {behavior: {scaleUp: {policies: [{type: Pods, value: 1, periodSeconds: 1801}]}}}
- {behavior: {scaleUp: {policies: [{type: Pods, value: 1}]}}}
- {metrics: []}
- {metrics: {type: Resource}}
- {metrics: [{type: Resource}]}
- {metrics: [{resource: {name: cpu, target: {averageUtilization: 70}}}]}
- {metrics: [{type: Pods, resource: {name: cpu, target: {type: Utilization, averageUtilization: 70}}}]}
- {metrics: [{type: Resource, resource: {name: cpu, targetAverageUtilization: 70}}]}
- {metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 170}}}]}
- {metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilisation: 70}}}]}
- {metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 0}}}]}
- {metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 70%}}}]}
- {metrics: [{type: Resource, resource: {name: cpu, target: {type: AverageValue, averageValue: 0.5}}}]}
- {metrics: [{type: Resource, resource: {name: cpu, target: {type: AverageValue, averageValue: 1, averageUtilization: 7}}}]}
- {metrics: [{type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 1GB}}}]}
- {metrics: [{type: ContainerResource, containerResource: {name: cpu, target: {type: Utilization, averageUtilization: 7}}}]}
- {metrics: [{type: ContainerResource, containerResource: {name: cpu, container: app, target: {type: AverageValue, averageValue: 1e3}}}]}
- {metrics: [{type: Pods, pods: {metric: {name: hits}, target: {type: Value, value: 1}}}]}
- {metrics: [{type: Pods, pods: {metric: {name: hits, selector: {matchLabels: {a: b}}}, target: {type: AverageValue, averageValue: 1k}}}]}
- {metrics: [{type: External, external: {metric: {name: jobs}, target: {type: Value, value: 0}}}]}
- {metrics: [{type: External, external: {metric: {name: a/b}, target: {type: Value, value: 1}}}]}
- {metrics: [{type: External, external: {metric: {name: jobs}, target: {type: Value, value: 1, averageValue: 1}}}]}
- {metrics: [{type: External, external: {metricName: jobs, targetValue: 1}}]}
- {metrics: [{type: Object, object: {metric: {name: hits}, target: {type: Value, value: 1}}}]}
- {metrics: [{type: Object, object: {describedObject: {apiVersion: v1, kind: Service, name: web}, metric: {name: hits}, target: {type: Value, value: 1}}}]}
";

/// Changes to the spec of a `MetricAutoscaler`.
const OWN_SPECS: &str = "
- {mode: dryrun}
- {behavior: {scaleUp: {tolerance: '-1'}}}
- {mode: DryRun, intervalSeconds: 0}
- {scaleTargetRef: {kind: 'Deployment '}}
- {scaleTargetRef: null}
- {minReplicas: 0}
- {minReplicas: 0, behavior: {scaleUp: {selectPolicy: Disabled}}}
- {minReplicas: 0, metrics: [{prometheus: {query: sum(a), perPod: {}}, target: {averageValue: 1}}]}
- {fallback: {minReplicas: 21}}
- {membership: {profile: vernemq}}
- {queue: {waiting: sum(a), running: sum(b), completed: sum(c), jobSeconds: 0.5}, metrics: null, minReplicas: 0}
- {queue: {waiting: sum(a), arrivals: sum(b), jobSeconds: 2, jobSecondsFrom: sum(c), jobsPerReplica: 4}}
- {queue: {waiting: sum(a)}}
- {queue: {waiting: sum(a), arrivals: sum(b)}}
- {queue: {waiting: sum(a), arrivals: sum(b), jobSeconds: 5m}}
- {queue: {waiting: sum(a), arrivals: sum(b), jobSeconds: 0}}
- {queue: {waiting: sum(a), arrivals: sum(b), running: sum(c), jobSeconds: 1}}
- {queue: {waiting: sum(a), running: sum(b), drainSeconds: 0}}
- {queue: {waiting: sum(a), running: sum(b)}, metrics: [{name: queue, prometheus: {query: sum(a)}, target: {averageValue: 1}}]}
- {busyPods: {query: jobs}}
- {busyPods: {query: jobs, maxWaitSeconds: 60}, maxReplicasFrom: {query: count(a)}}
- {schedules: [{name: a, minReplicas: 2, from: '08:00', until: '09:00'}]}
- {timeZone: UTC, schedules: [{name: a, minReplicas: 2, from: '08:00', until: '09:00'}]}
- {timeZone: UTC, schedules: [{name: a, minReplicas: 21, from: '08:00', until: '09:00'}]}
- {timeZone: UTC, schedules: [{name: a, minReplicas: 2, from: '08:00', until: '09:00'}, {name: a, minReplicas: 2, from: '10:00', until: '11:00'}]}
- {metrics: [{name: a, prometheus: {query: sum(a)}, target: {averageValue: 1}}, {name: a, prometheus: {query: sum(b)}, target: {averageValue: 1}}]}
";

/// Changes to the query of a `MetricAutoscaler`.
const OWN_METRICS: &str = "
- {name: http_requests}
- {name: http-requests, type: Prometheus}
- {type: External}
- {maxSampleAgeSeconds: 60}
- {prometheus: {maxSampleAgeSeconds: 60, source: team-a}}
- {prometheus: {source: 'http://prometheus:9090'}}
- {prometheus: {query: ''}}
- {prometheus: {perPod: {podLabel: k8s.pod.name}}}
- {prometheus: {perPod: {podLabel: pod name}}}
- {prometheus: {perPod: {}, series: {a: b}}}
- {prometheus: {series: {}}}
- {target: {averageValue: 0.5}}
- {target: {averageValue: '0.5'}}
- {target: {averageValue: 0}}
- {target: {averageValue: ten}}
- {target: {averageValue: 2E}}
- {target: {value: 1}}
- {target: null}
- {activationValue: '-1'}
- {whenMissing: zero}
";

/// Changes to a whole object of either kind.
const OBJECTS: &str = "
- {behavior: {}}
- {status: {currentReplicas: 1, desiredReplicas: 1}}
- {metadata: {creationTimestamp: null, labels: {example.com/a: ''}, annotations: {a: b c}}}
- {metadata: {label: {a: b}}}
- {metadata: {labels: {a: b c}}}
- {metadata: {labels: {a b: c}}}
- {metadata: {labels: {version: 1}}}
";

fn listed(changes: &str) -> impl Iterator<Item = Value> {
    serde_saphyr::from_str::<Vec<Value>>(changes).unwrap().into_iter()
}

fn objects() -> Vec<Value> {
    let metric = json!({"prometheus": {"query": "sum(a)"}, "target": {"averageValue": 10}});
    let ours = autoscaler(&json!([metric]));
    let in_spec = |change| json!({"spec": change});
    let common = || listed(COMMON).map(in_spec).chain(listed(OBJECTS));
    let metrics = listed(OWN_METRICS).map(|change| json!({"metrics": [patched(metric.clone(), &change)]}));
    let own = common().chain(listed(OWN_SPECS).chain(metrics).map(in_spec));
    let v1 = [json!(50), json!(0)]
        .map(|cpu| json!({"apiVersion": "autoscaling/v1", "spec": {"targetCPUUtilizationPercentage": cpu}}));
    let hpas = common().chain(v1).map(|change| patched(hpa("web"), &change));
    let all = own.map(|change| patched(ours.clone(), &change)).chain(hpas);
    let named = all
        .zip(1..)
        .map(|(object, number)| patched(object, &json!({"metadata": {"name": format!("o{number}")}})));
    let misnamed = patched(ours.clone(), &json!({"metadata": {"name": "Web_App"}}));
    named.chain([misnamed]).collect()
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn lint_rejects_exactly_the_objects_that_the_api_server_rejects() {
    let (env, objects) = (TestEnv::new("lint-valid").await, objects());
    let list = json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string();
    let (_, output, errors) = mas(&["lint", "-f", "-", "-o", "json"], list.as_bytes()).await;
    let findings: Vec<Value> = serde_json::from_str(&output).unwrap_or_else(|_| panic!("{errors}"));
    let invalid = findings.iter().filter(|finding| finding["rule"] == "Invalid");
    let by_lint: BTreeSet<_> = invalid.map(|finding| finding["name"].as_str().unwrap()).collect();
    let (mut differences, mut rejected) = (Vec::new(), 0);
    for object in &objects {
        let [version, kind] = ["apiVersion", "kind"].map(|field| object[field].as_str().unwrap().to_lowercase());
        let path = format!(
            "/apis/{version}/namespaces/{}/{kind}s?dryRun=All&fieldValidation=Strict",
            env.namespace
        );
        // kubectl sends `2.0` as `2`.
        let body = object.to_string().replace(":2.0", ":2");
        let request = http::Request::post(path)
            .header("content-type", "application/json")
            .body(body.into_bytes());
        let error = env
            .autoscalers()
            .into_client()
            .request_text(request.unwrap())
            .await
            .err();
        rejected += usize::from(error.is_some());
        if error.is_some() != by_lint.contains(object["metadata"]["name"].as_str().unwrap()) {
            differences.push(format!(
                "{object}\n  API server: {:?}",
                error.map(|error| error.to_string())
            ));
        }
    }
    println!("the API server rejected {rejected} of {} objects", objects.len());
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert!(rejected > 100 && objects.len() - rejected > 30);
}
