# The profiles that are compiled into the operator, as objects: to look at, or to change. An object wins over the profile that
# is built in under its name.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- vernemq.yaml
- etcd.yaml
- rabbitmq.yaml
- elasticsearch.yaml
