apiVersion: v2
name: metric-autoscaler
description: Scales any Kubernetes workload from PromQL, CPU or memory, and explains each decision
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.30.0-0"
keywords: [autoscaling, prometheus, operator]
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
