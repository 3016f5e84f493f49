# A ServiceMonitor CRD with only the fields that the examples use, so that a misspelled field is rejected.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicemonitors.monitoring.coreos.com
spec:
  group: monitoring.coreos.com
  names:
    kind: ServiceMonitor
    plural: servicemonitors
    singular: servicemonitor
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            required: [endpoints, selector]
            properties:
              selector:
                type: object
                properties:
                  matchLabels:
                    type: object
                    additionalProperties:
                      type: string
              namespaceSelector:
                type: object
                properties:
                  any:
                    type: boolean
                  matchNames:
                    type: array
                    items:
                      type: string
              targetLabels:
                type: array
                items:
                  type: string
              endpoints:
                type: array
                items:
                  type: object
                  properties:
                    port:
                      type: string
                    path:
                      type: string
                    scheme:
                      type: string
                      enum: [http, https]
                    params:
                      type: object
                      additionalProperties:
                        type: array
                        items:
                          type: string
                    interval:
                      type: string
                    scrapeTimeout:
                      type: string
                    honorLabels:
                      type: boolean
                    trackTimestampsStaleness:
                      type: boolean
                    bearerTokenFile:
                      type: string
                    tlsConfig:
                      type: object
                      properties:
                        insecureSkipVerify:
                          type: boolean
                    relabelings:
                      type: array
                      items:
                        type: object
                        properties:
                          sourceLabels:
                            type: array
                            items:
                              type: string
                          targetLabel:
                            type: string
