# Logs only the contender's requests.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived, ResponseStarted]
rules:
- {level: Metadata, users: ["system:serviceaccount:metric-autoscaler:metric-autoscaler"]}
- {level: None}
