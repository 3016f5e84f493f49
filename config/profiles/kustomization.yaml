# The built-in profiles as objects, to read or to customize. An object overrides the built-in profile of the same name.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- vernemq.yaml
- etcd.yaml
- rabbitmq.yaml
- elasticsearch.yaml
