# Save as mine/monitoring/kustomization.yaml. config/monitoring for an operator in the namespace shop.
namespace: shop
resources:
- ../../config/monitoring
