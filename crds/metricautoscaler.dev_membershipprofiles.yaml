# Generated from crates/api by `make generate`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: membershipprofiles.metricautoscaler.dev
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
spec:
  group: metricautoscaler.dev
  names:
    kind: MembershipProfile
    plural: membershipprofiles
    shortNames:
    - mpf
    singular: membershipprofile
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - description: Whether the profile can be used.
      jsonPath: .status.conditions[?(@.type=='Accepted')].status
      name: Accepted
      type: string
    - description: Time since the profile was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: "Why the profile cannot be used: each invalid field and its error."
      jsonPath: .status.conditions[?(@.type=='Accepted')].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          Describes how members of one kind of cluster leave and join. A MetricAutoscaler
          names it in spec.membership.profileName.
        properties:
          spec:
            description: >-
              How the operator queries the members of one kind of cluster, and how it removes
              a member.
            properties:
              drain:
                description: "The steps that make a member leave, in this order. Default: none. Without steps, the operator only waits until the `drained` query returns true."
                items:
                  properties:
                    act:
                      description: The request that carries out the step.
                      properties:
                        forEach:
                          description: "Sends the request once for each item of a list. The operator first gets this list from the same member. The request can use the variables item.FIELD, or item if the items are strings. If the list is empty, nothing is sent. Default: the request is sent once."
                          properties:
                            expr:
                              description: "An expression that returns the items: a list of at most 32 objects or strings."
                              maxLength: 512
                              minLength: 1
                              type: string
                            http:
                              description: >-
                                The request that returns the list. It goes to the member that will also get the
                                request for each item.
                              properties:
                                body:
                                  description: "A template for the JSON body. Default: none."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                method:
                                  description: The HTTP method. Default GET.
                                  enum:
                                  - GET
                                  - POST
                                  - PUT
                                  - DELETE
                                  type: string
                                path:
                                  description: A template for the URL path, without the query string.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                query:
                                  description: The URL query parameters. They are sent in this order.
                                  items:
                                    properties:
                                      name:
                                        description: >-
                                          A template for the parameter's name. If `value` is not set, the name is sent
                                          without '='.
                                        maxLength: 1024
                                        minLength: 1
                                        type: string
                                      value:
                                        description: "A template for the parameter's value. Default: none."
                                        maxLength: 1024
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                              required:
                              - path
                              type: object
                          required:
                          - expr
                          - http
                          type: object
                          nullable: true
                        http:
                          description: The HTTP request to send.
                          properties:
                            body:
                              description: "A template for the JSON body. Default: none."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            method:
                              description: The HTTP method. Default GET.
                              enum:
                              - GET
                              - POST
                              - PUT
                              - DELETE
                              type: string
                            path:
                              description: A template for the URL path, without the query string.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            query:
                              description: The URL query parameters. They are sent in this order.
                              items:
                                properties:
                                  name:
                                    description: >-
                                      A template for the parameter's name. If `value` is not set, the name is sent
                                      without '='.
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                  value:
                                    description: "A template for the parameter's value. Default: none."
                                    maxLength: 1024
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 16
                              type: array
                              nullable: true
                          required:
                          - path
                          type: object
                        okWhen:
                          description: "An expression that is true if the response is as expected. It can use the variables json and status. Default: any HTTP status from 200 to 299."
                          maxLength: 512
                          minLength: 1
                          type: string
                        refusedWhen:
                          description: "An expression that is true if the member has certainly not carried out the request. It can use the variables json and status. If it is true, the operation is aborted, provided that this is still possible. Default: the operator never treats a response as a rejection."
                          maxLength: 512
                          minLength: 1
                          type: string
                        timeoutSeconds:
                          description: "Seconds that the operator waits for the response: 1 to 60, default 10. The request can still take effect after that, for up to times.inFlightSeconds."
                          maximum: 60
                          minimum: 1
                          type: integer
                        to:
                          description: |-
                            Which member gets the request.

                            Leaving: the member that leaves.

                            AnySurvivor: the first of the other members that still lists the leaving member. If none lists it, the first other member that responds gets the request. That can happen when the leaving member has no pod, or when the forget request is repeated.
                          enum:
                          - Leaving
                          - AnySurvivor
                          type: string
                      required:
                      - http
                      - to
                      type: object
                    commits:
                      description: >-
                        Whether the step cannot be undone. Once the operator has recorded that it will
                        send this step, the leave can no longer be aborted, unless there is proof that
                        the member has not begun to leave. Default false.
                      type: boolean
                    doneWhen:
                      description: >-
                        The query that shows whether the step is done. The response to the step's own
                        request does not count as proof. The operator also runs this query before it sends
                        the step, and skips a step that is already done.
                      properties:
                        expr:
                          description: |-
                            The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                            Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                          maxLength: 512
                          minLength: 1
                          type: string
                        http:
                          description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                          properties:
                            body:
                              description: "A template for the JSON body. Default: none."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            method:
                              description: The HTTP method. Default GET.
                              enum:
                              - GET
                              - POST
                              - PUT
                              - DELETE
                              type: string
                            path:
                              description: A template for the URL path, without the query string.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            query:
                              description: The URL query parameters. They are sent in this order.
                              items:
                                properties:
                                  name:
                                    description: >-
                                      A template for the parameter's name. If `value` is not set, the name is sent
                                      without '='.
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                  value:
                                    description: "A template for the parameter's value. Default: none."
                                    maxLength: 1024
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 16
                              type: array
                              nullable: true
                          required:
                          - path
                          type: object
                          nullable: true
                        of:
                          description: |-
                            Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                            Leaving: the member that leaves.

                            EachSurvivor: every other member.

                            EachMember: every member.
                          enum:
                          - Leaving
                          - EachSurvivor
                          - EachMember
                          type: string
                        promql:
                          description: >-
                            A template for a PromQL query that returns one number. The expression reads the
                            number from the variable `value`. This field is allowed only in gates and
                            progress.
                          maxLength: 4096
                          minLength: 1
                          type: string
                      required:
                      - expr
                      type: object
                      x-kubernetes-validations:
                      - message: set either http or promql, not both
                        rule: "!has(self.http) || !has(self.promql)"
                      - message: "a promql query goes to Prometheus, not to members: remove `of`"
                        rule: "!has(self.of) || !has(self.promql)"
                    name:
                      description: Name of the step, unique in the list. The status and the events use it.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    repeatable:
                      description: "Whether the operator may repeat the step until it knows that the step is done. Default false: the operator sends the step only once."
                      type: boolean
                    undo:
                      description: "How the step is undone. Default: there is nothing to undo."
                      properties:
                        act:
                          description: The request that undoes the step. The operator may send it several times.
                          properties:
                            forEach:
                              description: "Sends the request once for each item of a list. The operator first gets this list from the same member. The request can use the variables item.FIELD, or item if the items are strings. If the list is empty, nothing is sent. Default: the request is sent once."
                              properties:
                                expr:
                                  description: "An expression that returns the items: a list of at most 32 objects or strings."
                                  maxLength: 512
                                  minLength: 1
                                  type: string
                                http:
                                  description: >-
                                    The request that returns the list. It goes to the member that will also get the
                                    request for each item.
                                  properties:
                                    body:
                                      description: "A template for the JSON body. Default: none."
                                      maxLength: 1024
                                      minLength: 1
                                      type: string
                                    method:
                                      description: The HTTP method. Default GET.
                                      enum:
                                      - GET
                                      - POST
                                      - PUT
                                      - DELETE
                                      type: string
                                    path:
                                      description: A template for the URL path, without the query string.
                                      maxLength: 1024
                                      minLength: 1
                                      type: string
                                    query:
                                      description: The URL query parameters. They are sent in this order.
                                      items:
                                        properties:
                                          name:
                                            description: >-
                                              A template for the parameter's name. If `value` is not set, the name is sent
                                              without '='.
                                            maxLength: 1024
                                            minLength: 1
                                            type: string
                                          value:
                                            description: "A template for the parameter's value. Default: none."
                                            maxLength: 1024
                                            type: string
                                        required:
                                        - name
                                        type: object
                                      maxItems: 16
                                      type: array
                                      nullable: true
                                  required:
                                  - path
                                  type: object
                              required:
                              - expr
                              - http
                              type: object
                              nullable: true
                            http:
                              description: The HTTP request to send.
                              properties:
                                body:
                                  description: "A template for the JSON body. Default: none."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                method:
                                  description: The HTTP method. Default GET.
                                  enum:
                                  - GET
                                  - POST
                                  - PUT
                                  - DELETE
                                  type: string
                                path:
                                  description: A template for the URL path, without the query string.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                query:
                                  description: The URL query parameters. They are sent in this order.
                                  items:
                                    properties:
                                      name:
                                        description: >-
                                          A template for the parameter's name. If `value` is not set, the name is sent
                                          without '='.
                                        maxLength: 1024
                                        minLength: 1
                                        type: string
                                      value:
                                        description: "A template for the parameter's value. Default: none."
                                        maxLength: 1024
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                              required:
                              - path
                              type: object
                            okWhen:
                              description: "An expression that is true if the response is as expected. It can use the variables json and status. Default: any HTTP status from 200 to 299."
                              maxLength: 512
                              minLength: 1
                              type: string
                            refusedWhen:
                              description: "An expression that is true if the member has certainly not carried out the request. It can use the variables json and status. If it is true, the operation is aborted, provided that this is still possible. Default: the operator never treats a response as a rejection."
                              maxLength: 512
                              minLength: 1
                              type: string
                            timeoutSeconds:
                              description: "Seconds that the operator waits for the response: 1 to 60, default 10. The request can still take effect after that, for up to times.inFlightSeconds."
                              maximum: 60
                              minimum: 1
                              type: integer
                            to:
                              description: |-
                                Which member gets the request.

                                Leaving: the member that leaves.

                                AnySurvivor: the first of the other members that still lists the leaving member. If none lists it, the first other member that responds gets the request. That can happen when the leaving member has no pod, or when the forget request is repeated.
                              enum:
                              - Leaving
                              - AnySurvivor
                              type: string
                          required:
                          - http
                          - to
                          type: object
                        endsWithPod:
                          description: >-
                            Whether the effect of the step is only in-memory state, which ends with the
                            pod. Default false.
                          type: boolean
                        residue:
                          description: |-
                            The query that shows whether any effect of the step remains. The operator repeats the undo request until this query shows that no effect remains.

                            An effect can outlive the pod: for example, the member's name stays on a list of members that must not be given data. The next pod has the same name. For such a step, set `of: EachSurvivor` here, and `to: AnySurvivor` in `act`. The operator then also undoes the step after a leave, and before it adds a pod of that name.
                          properties:
                            expr:
                              description: |-
                                The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                                Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                              maxLength: 512
                              minLength: 1
                              type: string
                            http:
                              description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                              properties:
                                body:
                                  description: "A template for the JSON body. Default: none."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                method:
                                  description: The HTTP method. Default GET.
                                  enum:
                                  - GET
                                  - POST
                                  - PUT
                                  - DELETE
                                  type: string
                                path:
                                  description: A template for the URL path, without the query string.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                query:
                                  description: The URL query parameters. They are sent in this order.
                                  items:
                                    properties:
                                      name:
                                        description: >-
                                          A template for the parameter's name. If `value` is not set, the name is sent
                                          without '='.
                                        maxLength: 1024
                                        minLength: 1
                                        type: string
                                      value:
                                        description: "A template for the parameter's value. Default: none."
                                        maxLength: 1024
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                              required:
                              - path
                              type: object
                              nullable: true
                            of:
                              description: |-
                                Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                                Leaving: the member that leaves.

                                EachSurvivor: every other member.

                                EachMember: every member.
                              enum:
                              - Leaving
                              - EachSurvivor
                              - EachMember
                              type: string
                            promql:
                              description: >-
                                A template for a PromQL query that returns one number. The expression reads the
                                number from the variable `value`. This field is allowed only in gates and
                                progress.
                              maxLength: 4096
                              minLength: 1
                              type: string
                          required:
                          - expr
                          type: object
                          x-kubernetes-validations:
                          - message: set either http or promql, not both
                            rule: "!has(self.http) || !has(self.promql)"
                          - message: "a promql query goes to Prometheus, not to members: remove `of`"
                            rule: "!has(self.of) || !has(self.promql)"
                      required:
                      - act
                      - residue
                      type: object
                      nullable: true
                  required:
                  - act
                  - doneWhen
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: "a step that commits cannot be undone: set either undo or commits, not both"
                    rule: "!(has(self.commits) && self.commits && has(self.undo))"
                maxItems: 8
                type: array
                nullable: true
              drained:
                description: >-
                  The query that proves that the member has left the cluster. The operator sends
                  it to every other member, and all must confirm. If the expression tests a list in
                  the response, it must also test that the list is not empty.
                properties:
                  expr:
                    description: |-
                      The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                      Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                    maxLength: 512
                    minLength: 1
                    type: string
                  http:
                    description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                    properties:
                      body:
                        description: "A template for the JSON body. Default: none."
                        maxLength: 1024
                        minLength: 1
                        type: string
                      method:
                        description: The HTTP method. Default GET.
                        enum:
                        - GET
                        - POST
                        - PUT
                        - DELETE
                        type: string
                      path:
                        description: A template for the URL path, without the query string.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      query:
                        description: The URL query parameters. They are sent in this order.
                        items:
                          properties:
                            name:
                              description: >-
                                A template for the parameter's name. If `value` is not set, the name is sent
                                without '='.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            value:
                              description: "A template for the parameter's value. Default: none."
                              maxLength: 1024
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        type: array
                        nullable: true
                    required:
                    - path
                    type: object
                    nullable: true
                  of:
                    description: |-
                      Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                      Leaving: the member that leaves.

                      EachSurvivor: every other member.

                      EachMember: every member.
                    enum:
                    - Leaving
                    - EachSurvivor
                    - EachMember
                    type: string
                  promql:
                    description: >-
                      A template for a PromQL query that returns one number. The expression reads the
                      number from the variable `value`. This field is allowed only in gates and
                      progress.
                    maxLength: 4096
                    minLength: 1
                    type: string
                required:
                - expr
                type: object
                x-kubernetes-validations:
                - message: set either http or promql, not both
                  rule: "!has(self.http) || !has(self.promql)"
                - message: "a promql query goes to Prometheus, not to members: remove `of`"
                  rule: "!has(self.of) || !has(self.promql)"
              forget:
                description: "The request that makes the other members forget a member. It is sent if they still list a member whose pod is gone. Default: none. The other members must then forget that member by themselves, or a user must remove it."
                properties:
                  forEach:
                    description: "Sends the request once for each item of a list. The operator first gets this list from the same member. The request can use the variables item.FIELD, or item if the items are strings. If the list is empty, nothing is sent. Default: the request is sent once."
                    properties:
                      expr:
                        description: "An expression that returns the items: a list of at most 32 objects or strings."
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: >-
                          The request that returns the list. It goes to the member that will also get the
                          request for each item.
                        properties:
                          body:
                            description: "A template for the JSON body. Default: none."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          method:
                            description: The HTTP method. Default GET.
                            enum:
                            - GET
                            - POST
                            - PUT
                            - DELETE
                            type: string
                          path:
                            description: A template for the URL path, without the query string.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The URL query parameters. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: >-
                                    A template for the parameter's name. If `value` is not set, the name is sent
                                    without '='.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "A template for the parameter's value. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            type: array
                            nullable: true
                        required:
                        - path
                        type: object
                    required:
                    - expr
                    - http
                    type: object
                    nullable: true
                  http:
                    description: The HTTP request to send.
                    properties:
                      body:
                        description: "A template for the JSON body. Default: none."
                        maxLength: 1024
                        minLength: 1
                        type: string
                      method:
                        description: The HTTP method. Default GET.
                        enum:
                        - GET
                        - POST
                        - PUT
                        - DELETE
                        type: string
                      path:
                        description: A template for the URL path, without the query string.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      query:
                        description: The URL query parameters. They are sent in this order.
                        items:
                          properties:
                            name:
                              description: >-
                                A template for the parameter's name. If `value` is not set, the name is sent
                                without '='.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            value:
                              description: "A template for the parameter's value. Default: none."
                              maxLength: 1024
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        type: array
                        nullable: true
                    required:
                    - path
                    type: object
                  okWhen:
                    description: "An expression that is true if the response is as expected. It can use the variables json and status. Default: any HTTP status from 200 to 299."
                    maxLength: 512
                    minLength: 1
                    type: string
                  refusedWhen:
                    description: "An expression that is true if the member has certainly not carried out the request. It can use the variables json and status. If it is true, the operation is aborted, provided that this is still possible. Default: the operator never treats a response as a rejection."
                    maxLength: 512
                    minLength: 1
                    type: string
                  timeoutSeconds:
                    description: "Seconds that the operator waits for the response: 1 to 60, default 10. The request can still take effect after that, for up to times.inFlightSeconds."
                    maximum: 60
                    minimum: 1
                    type: integer
                  to:
                    description: |-
                      Which member gets the request.

                      Leaving: the member that leaves.

                      AnySurvivor: the first of the other members that still lists the leaving member. If none lists it, the first other member that responds gets the request. That can happen when the leaving member has no pod, or when the forget request is repeated.
                    enum:
                    - Leaving
                    - AnySurvivor
                    type: string
                required:
                - http
                - to
                type: object
                nullable: true
              gates:
                description: "Additional conditions that must be true before a member leaves. Default: none. The operator always checks that all pods are Ready, all members agree and are healthy, a quorum remains, no rollout is in progress, and the PodDisruptionBudgets allow a disruption."
                items:
                  properties:
                    ask:
                      description: >-
                        The gate's query. The gate is open if the result is true for every member that
                        is queried. While a result is unknown, the gate is closed.
                      properties:
                        expr:
                          description: |-
                            The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                            Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                          maxLength: 512
                          minLength: 1
                          type: string
                        http:
                          description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                          properties:
                            body:
                              description: "A template for the JSON body. Default: none."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            method:
                              description: The HTTP method. Default GET.
                              enum:
                              - GET
                              - POST
                              - PUT
                              - DELETE
                              type: string
                            path:
                              description: A template for the URL path, without the query string.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            query:
                              description: The URL query parameters. They are sent in this order.
                              items:
                                properties:
                                  name:
                                    description: >-
                                      A template for the parameter's name. If `value` is not set, the name is sent
                                      without '='.
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                  value:
                                    description: "A template for the parameter's value. Default: none."
                                    maxLength: 1024
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 16
                              type: array
                              nullable: true
                          required:
                          - path
                          type: object
                          nullable: true
                        of:
                          description: |-
                            Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                            Leaving: the member that leaves.

                            EachSurvivor: every other member.

                            EachMember: every member.
                          enum:
                          - Leaving
                          - EachSurvivor
                          - EachMember
                          type: string
                        promql:
                          description: >-
                            A template for a PromQL query that returns one number. The expression reads the
                            number from the variable `value`. This field is allowed only in gates and
                            progress.
                          maxLength: 4096
                          minLength: 1
                          type: string
                      required:
                      - expr
                      type: object
                      x-kubernetes-validations:
                      - message: set either http or promql, not both
                        rule: "!has(self.http) || !has(self.promql)"
                      - message: "a promql query goes to Prometheus, not to members: remove `of`"
                        rule: "!has(self.of) || !has(self.promql)"
                    at:
                      description: |-
                        When the gate must be open. Default Always.

                        Start: only before the first step.

                        Always: before every step, until the operator begins a step that cannot be undone.
                      enum:
                      - Start
                      - Always
                      type: string
                    name:
                      description: Name of the gate, unique in the list. The status and the events use it.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                  required:
                  - ask
                  - name
                  type: object
                maxItems: 8
                type: array
                nullable: true
              member:
                description: The name of a member, and how the operator reaches it.
                properties:
                  container:
                    description: >-
                      Name of the container in which the member runs. The member counts as stopped
                      when this container is not running and the port refuses connections. If the name is
                      omitted or matches no container, the operator checks all containers of the pod.
                    maxLength: 63
                    minLength: 1
                    type: string
                  credential:
                    description: "A secret that the operator sends with each request. Default: none."
                    properties:
                      header:
                        description: >-
                          The request header for the secret, such as x-api-key. Its value is the whole
                          content of the credential file.
                        maxLength: 64
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: "header must be the name of an HTTP header: letters, digits and '-'"
                          rule: self.matches('^[A-Za-z0-9-]+$')
                      name:
                        description: "Name of the credential: lower case letters, digits and '-'. The operator reads the file NAMESPACE.NAME in its credentials directory. NAMESPACE is the namespace of the MetricAutoscaler."
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: >-
                            name must be lower case letters, digits and '-', with a letter or digit first
                            and last
                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      optional:
                        description: "Whether the operator sends requests without the secret if the file does not exist. Default false: it then sends no requests."
                        type: boolean
                    required:
                    - header
                    - name
                    type: object
                    nullable: true
                  name:
                    description: |-
                      The name of a member in the cluster. It is a template with the variables pod, ordinal, target, namespace, service (the serviceName of the StatefulSet) and domain (the DNS domain of the Kubernetes cluster).

                      Example: `VerneMQ@$(pod).$(service).$(namespace).svc.$(domain)`
                    maxLength: 1024
                    minLength: 1
                    type: string
                  port:
                    description: "Port of the member's HTTP interface, at the IP of the pod: 1 to 65535."
                    maximum: 65535
                    minimum: 1
                    type: integer
                  tls:
                    description: "Certificates for HTTPS requests. Default: none, so the operator uses HTTP."
                    properties:
                      name:
                        description: |-
                          Name of the certificates: lower case letters, digits and '-'. The operator reads these files in its credentials directory. NAMESPACE is the namespace of the MetricAutoscaler.

                          NAMESPACE.NAME.ca.crt: the certificate authorities that the operator trusts.

                          NAMESPACE.NAME.tls.crt and NAMESPACE.NAME.tls.key: the operator's own certificate and key. They are needed only if members require a client certificate.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"
                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      serverName:
                        description: "The DNS name that a member's certificate must be valid for: a template with the variables of member.name. The operator does not resolve the name, because it connects to the pod's IP. Default: `$(pod).$(service).$(namespace).svc.$(domain)`"
                        maxLength: 1024
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                    nullable: true
                required:
                - name
                - port
                type: object
              membership:
                description: >-
                  The queries for the cluster's member list and health. The operator sends them
                  to every member, because an isolated member can respond differently from the rest.
                properties:
                  healthy:
                    description: The query for whether a member considers the cluster healthy.
                    properties:
                      expr:
                        description: |-
                          The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                          Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                        properties:
                          body:
                            description: "A template for the JSON body. Default: none."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          method:
                            description: The HTTP method. Default GET.
                            enum:
                            - GET
                            - POST
                            - PUT
                            - DELETE
                            type: string
                          path:
                            description: A template for the URL path, without the query string.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The URL query parameters. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: >-
                                    A template for the parameter's name. If `value` is not set, the name is sent
                                    without '='.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "A template for the parameter's value. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            type: array
                            nullable: true
                        required:
                        - path
                        type: object
                        nullable: true
                      of:
                        description: |-
                          Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                          Leaving: the member that leaves.

                          EachSurvivor: every other member.

                          EachMember: every member.
                        enum:
                        - Leaving
                        - EachSurvivor
                        - EachMember
                        type: string
                      promql:
                        description: >-
                          A template for a PromQL query that returns one number. The expression reads the
                          number from the variable `value`. This field is allowed only in gates and
                          progress.
                        maxLength: 4096
                        minLength: 1
                        type: string
                    required:
                    - expr
                    type: object
                    x-kubernetes-validations:
                    - message: set either http or promql, not both
                      rule: "!has(self.http) || !has(self.promql)"
                    - message: "a promql query goes to Prometheus, not to members: remove `of`"
                      rule: "!has(self.of) || !has(self.promql)"
                  members:
                    description: >-
                      The query for a member's list of cluster members. The expression returns a list
                      of names. An empty list does not count as a valid response.
                    properties:
                      expr:
                        description: |-
                          The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                          Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                        properties:
                          body:
                            description: "A template for the JSON body. Default: none."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          method:
                            description: The HTTP method. Default GET.
                            enum:
                            - GET
                            - POST
                            - PUT
                            - DELETE
                            type: string
                          path:
                            description: A template for the URL path, without the query string.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The URL query parameters. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: >-
                                    A template for the parameter's name. If `value` is not set, the name is sent
                                    without '='.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "A template for the parameter's value. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            type: array
                            nullable: true
                        required:
                        - path
                        type: object
                        nullable: true
                      of:
                        description: |-
                          Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                          Leaving: the member that leaves.

                          EachSurvivor: every other member.

                          EachMember: every member.
                        enum:
                        - Leaving
                        - EachSurvivor
                        - EachMember
                        type: string
                      promql:
                        description: >-
                          A template for a PromQL query that returns one number. The expression reads the
                          number from the variable `value`. This field is allowed only in gates and
                          progress.
                        maxLength: 4096
                        minLength: 1
                        type: string
                    required:
                    - expr
                    type: object
                    x-kubernetes-validations:
                    - message: set either http or promql, not both
                      rule: "!has(self.http) || !has(self.promql)"
                    - message: "a promql query goes to Prometheus, not to members: remove `of`"
                      rule: "!has(self.of) || !has(self.promql)"
                required:
                - healthy
                - members
                type: object
              moveClients:
                description: "Adds the step `move` to the drain, which disconnects the member's clients a few at a time. It uses the requests of `rebalance`, and goes on for as long as the member's connections fall. If clients remain then, the leave is aborted. Default: no such step."
                properties:
                  backlog:
                    description: "The queries from which the operator estimates how many messages to offline sessions the commit would lose. No leave begins above 0.1. Default: none."
                    properties:
                      added:
                        description: The query for the number of messages that the member has queued since its start.
                        properties:
                          expr:
                            description: |-
                              The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                              Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                            maxLength: 512
                            minLength: 1
                            type: string
                          http:
                            description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                            properties:
                              body:
                                description: "A template for the JSON body. Default: none."
                                maxLength: 1024
                                minLength: 1
                                type: string
                              method:
                                description: The HTTP method. Default GET.
                                enum:
                                - GET
                                - POST
                                - PUT
                                - DELETE
                                type: string
                              path:
                                description: A template for the URL path, without the query string.
                                maxLength: 1024
                                minLength: 1
                                type: string
                              query:
                                description: The URL query parameters. They are sent in this order.
                                items:
                                  properties:
                                    name:
                                      description: >-
                                        A template for the parameter's name. If `value` is not set, the name is sent
                                        without '='.
                                      maxLength: 1024
                                      minLength: 1
                                      type: string
                                    value:
                                      description: "A template for the parameter's value. Default: none."
                                      maxLength: 1024
                                      type: string
                                  required:
                                  - name
                                  type: object
                                maxItems: 16
                                type: array
                                nullable: true
                            required:
                            - path
                            type: object
                            nullable: true
                          of:
                            description: |-
                              Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                              Leaving: the member that leaves.

                              EachSurvivor: every other member.

                              EachMember: every member.
                            enum:
                            - Leaving
                            - EachSurvivor
                            - EachMember
                            type: string
                          promql:
                            description: >-
                              A template for a PromQL query that returns one number. The expression reads the
                              number from the variable `value`. This field is allowed only in gates and
                              progress.
                            maxLength: 4096
                            minLength: 1
                            type: string
                        required:
                        - expr
                        type: object
                        x-kubernetes-validations:
                        - message: set either http or promql, not both
                          rule: "!has(self.http) || !has(self.promql)"
                        - message: "a promql query goes to Prometheus, not to members: remove `of`"
                          rule: "!has(self.of) || !has(self.promql)"
                      millisecondsPerSession:
                        description: "Milliseconds that the commit takes for each of those sessions: 1 to 60000, default 10."
                        maximum: 60000
                        minimum: 1
                        type: integer
                      removed:
                        description: "The queries for the numbers of those messages that it has delivered or discarded: 1 to 8."
                        items:
                          properties:
                            expr:
                              description: |-
                                The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                                Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                              maxLength: 512
                              minLength: 1
                              type: string
                            http:
                              description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                              properties:
                                body:
                                  description: "A template for the JSON body. Default: none."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                method:
                                  description: The HTTP method. Default GET.
                                  enum:
                                  - GET
                                  - POST
                                  - PUT
                                  - DELETE
                                  type: string
                                path:
                                  description: A template for the URL path, without the query string.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                query:
                                  description: The URL query parameters. They are sent in this order.
                                  items:
                                    properties:
                                      name:
                                        description: >-
                                          A template for the parameter's name. If `value` is not set, the name is sent
                                          without '='.
                                        maxLength: 1024
                                        minLength: 1
                                        type: string
                                      value:
                                        description: "A template for the parameter's value. Default: none."
                                        maxLength: 1024
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  maxItems: 16
                                  type: array
                                  nullable: true
                              required:
                              - path
                              type: object
                              nullable: true
                            of:
                              description: |-
                                Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                                Leaving: the member that leaves.

                                EachSurvivor: every other member.

                                EachMember: every member.
                              enum:
                              - Leaving
                              - EachSurvivor
                              - EachMember
                              type: string
                            promql:
                              description: >-
                                A template for a PromQL query that returns one number. The expression reads the
                                number from the variable `value`. This field is allowed only in gates and
                                progress.
                              maxLength: 4096
                              minLength: 1
                              type: string
                          required:
                          - expr
                          type: object
                          x-kubernetes-validations:
                          - message: set either http or promql, not both
                            rule: "!has(self.http) || !has(self.promql)"
                          - message: "a promql query goes to Prometheus, not to members: remove `of`"
                            rule: "!has(self.of) || !has(self.promql)"
                        maxItems: 8
                        minItems: 1
                        type: array
                      sessions:
                        description: "The query for the number of the member's offline sessions. Default: none, so the commit is assumed to take 3 seconds."
                        properties:
                          expr:
                            description: |-
                              The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                              Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                            maxLength: 512
                            minLength: 1
                            type: string
                          http:
                            description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                            properties:
                              body:
                                description: "A template for the JSON body. Default: none."
                                maxLength: 1024
                                minLength: 1
                                type: string
                              method:
                                description: The HTTP method. Default GET.
                                enum:
                                - GET
                                - POST
                                - PUT
                                - DELETE
                                type: string
                              path:
                                description: A template for the URL path, without the query string.
                                maxLength: 1024
                                minLength: 1
                                type: string
                              query:
                                description: The URL query parameters. They are sent in this order.
                                items:
                                  properties:
                                    name:
                                      description: >-
                                        A template for the parameter's name. If `value` is not set, the name is sent
                                        without '='.
                                      maxLength: 1024
                                      minLength: 1
                                      type: string
                                    value:
                                      description: "A template for the parameter's value. Default: none."
                                      maxLength: 1024
                                      type: string
                                  required:
                                  - name
                                  type: object
                                maxItems: 16
                                type: array
                                nullable: true
                            required:
                            - path
                            type: object
                            nullable: true
                          of:
                            description: |-
                              Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                              Leaving: the member that leaves.

                              EachSurvivor: every other member.

                              EachMember: every member.
                            enum:
                            - Leaving
                            - EachSurvivor
                            - EachMember
                            type: string
                          promql:
                            description: >-
                              A template for a PromQL query that returns one number. The expression reads the
                              number from the variable `value`. This field is allowed only in gates and
                              progress.
                            maxLength: 4096
                            minLength: 1
                            type: string
                        required:
                        - expr
                        type: object
                        x-kubernetes-validations:
                        - message: set either http or promql, not both
                          rule: "!has(self.http) || !has(self.promql)"
                        - message: "a promql query goes to Prometheus, not to members: remove `of`"
                          rule: "!has(self.of) || !has(self.promql)"
                        nullable: true
                    required:
                    - added
                    - removed
                    type: object
                    nullable: true
                  before:
                    description: >-
                      Name of the drain step that follows. An earlier step must make the member
                      refuse new clients, and no earlier step may commit.
                    maxLength: 63
                    minLength: 1
                    type: string
                  clientsPerSecond:
                    description: "The largest number of clients that the operator disconnects in a second: 1 to 32."
                    maximum: 32
                    minimum: 1
                    type: integer
                  failingProbes:
                    description: "The probes that fail while the member refuses new clients. No leave begins unless the readiness probe is one of them, and the liveness probe is not. Default: none, so the probes are not checked."
                    properties:
                      paths:
                        description: "The whole paths of failing HTTP requests, in httpGet or in a URL of an exec command. Default: none."
                        items:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        maxItems: 16
                        type: array
                        nullable: true
                      ports:
                        description: "The names or numbers of the container ports that close, as strings. A number also matches in an exec command. Default: none."
                        items:
                          maxLength: 15
                          minLength: 1
                          type: string
                        maxItems: 16
                        type: array
                        nullable: true
                      safePath:
                        description: "An HTTP path that keeps succeeding, which the warning suggests. Default: none."
                        maxLength: 1024
                        minLength: 1
                        type: string
                    type: object
                    nullable: true
                  waitSeconds:
                    description: "The step ends when the member's connections have not fallen for this many seconds: 1 to 240. It should be longer than a client takes to reconnect."
                    maximum: 240
                    minimum: 1
                    type: integer
                required:
                - before
                - clientsPerSecond
                - waitSeconds
                type: object
                nullable: true
              progress:
                description: "A query that measures the progress of a drain. It goes to the leaving member or to Prometheus, and returns a number that changes while the member leaves. The number must be 0 for a member without data. If it stays the same for times.stallSeconds, the drain counts as stuck. Default: only completed steps count as progress."
                properties:
                  expr:
                    description: |-
                      The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                      Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                    maxLength: 512
                    minLength: 1
                    type: string
                  http:
                    description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                    properties:
                      body:
                        description: "A template for the JSON body. Default: none."
                        maxLength: 1024
                        minLength: 1
                        type: string
                      method:
                        description: The HTTP method. Default GET.
                        enum:
                        - GET
                        - POST
                        - PUT
                        - DELETE
                        type: string
                      path:
                        description: A template for the URL path, without the query string.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      query:
                        description: The URL query parameters. They are sent in this order.
                        items:
                          properties:
                            name:
                              description: >-
                                A template for the parameter's name. If `value` is not set, the name is sent
                                without '='.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            value:
                              description: "A template for the parameter's value. Default: none."
                              maxLength: 1024
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        type: array
                        nullable: true
                    required:
                    - path
                    type: object
                    nullable: true
                  of:
                    description: |-
                      Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                      Leaving: the member that leaves.

                      EachSurvivor: every other member.

                      EachMember: every member.
                    enum:
                    - Leaving
                    - EachSurvivor
                    - EachMember
                    type: string
                  promql:
                    description: >-
                      A template for a PromQL query that returns one number. The expression reads the
                      number from the variable `value`. This field is allowed only in gates and
                      progress.
                    maxLength: 4096
                    minLength: 1
                    type: string
                required:
                - expr
                type: object
                x-kubernetes-validations:
                - message: set either http or promql, not both
                  rule: "!has(self.http) || !has(self.promql)"
                - message: "a promql query goes to Prometheus, not to members: remove `of`"
                  rule: "!has(self.of) || !has(self.promql)"
                nullable: true
              quorum:
                description: |-
                  How many members must remain. Default Majority.

                  One: one member is enough.

                  Majority: the cluster needs more than half of its members. If there are only two, none can leave.

                  MajorityOrOne: like Majority, but one of two members can leave.
                enum:
                - One
                - Majority
                - MajorityOrOne
                type: string
              rebalance:
                description: "The requests that move clients, for moveClients and for autoscalers with spec.rebalance. Default: none."
                properties:
                  clients:
                    description: >-
                      The query for the IDs of clients that are connected to this member. It returns
                      at most 500 texts. The operator skips an ID with characters other than ASCII
                      letters, digits and `-_.:/@+=`. The member should leave those out, because they would
                      fill the list.
                    properties:
                      expr:
                        description: >-
                          The CEL expression that returns the list. It can use the variables json, status
                          and member.
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: The request to the member.
                        properties:
                          body:
                            description: "A template for the JSON body. Default: none."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          method:
                            description: The HTTP method. Default GET.
                            enum:
                            - GET
                            - POST
                            - PUT
                            - DELETE
                            type: string
                          path:
                            description: A template for the URL path, without the query string.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The URL query parameters. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: >-
                                    A template for the parameter's name. If `value` is not set, the name is sent
                                    without '='.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "A template for the parameter's value. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            type: array
                            nullable: true
                        required:
                        - path
                        type: object
                    required:
                    - expr
                    - http
                    type: object
                  connections:
                    description: >-
                      The query for a member's number of client connections. It returns a list of
                      whole numbers, such as one for each listener, and the operator adds them up.
                    properties:
                      expr:
                        description: >-
                          The CEL expression that returns the list. It can use the variables json, status
                          and member.
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: The request to the member.
                        properties:
                          body:
                            description: "A template for the JSON body. Default: none."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          method:
                            description: The HTTP method. Default GET.
                            enum:
                            - GET
                            - POST
                            - PUT
                            - DELETE
                            type: string
                          path:
                            description: A template for the URL path, without the query string.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The URL query parameters. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: >-
                                    A template for the parameter's name. If `value` is not set, the name is sent
                                    without '='.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "A template for the parameter's value. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            type: array
                            nullable: true
                        required:
                        - path
                        type: object
                    required:
                    - expr
                    - http
                    type: object
                  disconnect:
                    description: >-
                      The request that closes one client's connection, and keeps its session. The
                      variable item is the client's ID.
                    properties:
                      body:
                        description: "A template for the JSON body. Default: none."
                        maxLength: 1024
                        minLength: 1
                        type: string
                      method:
                        description: The HTTP method. Default GET.
                        enum:
                        - GET
                        - POST
                        - PUT
                        - DELETE
                        type: string
                      path:
                        description: A template for the URL path, without the query string.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      query:
                        description: The URL query parameters. They are sent in this order.
                        items:
                          properties:
                            name:
                              description: >-
                                A template for the parameter's name. If `value` is not set, the name is sent
                                without '='.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            value:
                              description: "A template for the parameter's value. Default: none."
                              maxLength: 1024
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        type: array
                        nullable: true
                    required:
                    - path
                    type: object
                  fallbackClients:
                    description: "The query that is used if `clients` returns no ID, for versions of the application that lack the filter of that query. Default: none."
                    properties:
                      expr:
                        description: >-
                          The CEL expression that returns the list. It can use the variables json, status
                          and member.
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: The request to the member.
                        properties:
                          body:
                            description: "A template for the JSON body. Default: none."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          method:
                            description: The HTTP method. Default GET.
                            enum:
                            - GET
                            - POST
                            - PUT
                            - DELETE
                            type: string
                          path:
                            description: A template for the URL path, without the query string.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The URL query parameters. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: >-
                                    A template for the parameter's name. If `value` is not set, the name is sent
                                    without '='.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "A template for the parameter's value. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            type: array
                            nullable: true
                        required:
                        - path
                        type: object
                    required:
                    - expr
                    - http
                    type: object
                    nullable: true
                required:
                - clients
                - connections
                - disconnect
                type: object
                nullable: true
              recognize:
                description: "The StatefulSets that run this application. The operator does not scale them down if their autoscaler has no spec.membership, unless a preStop hook leaves the cluster. Default: none."
                properties:
                  hookFlags:
                    description: "A preStop hook that leaves the cluster keeps the data only if it has one of these flags: at most 16. Default: it needs none."
                    items:
                      maxLength: 253
                      minLength: 1
                      type: string
                    maxItems: 16
                    type: array
                    nullable: true
                  images:
                    description: |-
                      The names of the application's images, without registry, path and tag: 1 to 16.

                      Example: `[vernemq]`
                    items:
                      maxLength: 253
                      minLength: 1
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                  onlyWithClaims:
                    description: >-
                      Whether only a StatefulSet with volumeClaimTemplates counts, because members
                      without them hold no data. Default false.
                    type: boolean
                required:
                - images
                type: object
                nullable: true
              sizes:
                description: "The allowed member counts. The operator rounds the desired replicas up to an allowed count. If that would exceed maxReplicas, it rounds down instead. During scaling, the cluster briefly passes through the counts in between. Default: any count."
                properties:
                  allowed:
                    description: "Which member counts are allowed: Any, Odd, or List. List allows only the counts in the `list` field."
                    enum:
                    - Any
                    - Odd
                    - List
                    type: string
                  list:
                    description: >-
                      The allowed member counts, in ascending order. Set this field only if `allowed`
                      is List.
                    items:
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    maxItems: 32
                    type: array
                    nullable: true
                required:
                - allowed
                type: object
                x-kubernetes-validations:
                - message: set list if and only if allowed is List
                  rule: (self.allowed == 'List') == (has(self.list) && size(self.list) > 0)
                nullable: true
              subject:
                description: "The queries for the state of a member that is leaving or joining. Default: none. Without them, the operator considers a member free of clients only once it has stopped."
                properties:
                  idle:
                    description: >-
                      The query that shows whether the member has no clients (or no data) left.
                      Without this field, the operator removes the pod of a member that has left only after
                      the member has stopped.
                    properties:
                      expr:
                        description: |-
                          The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                          Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                        properties:
                          body:
                            description: "A template for the JSON body. Default: none."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          method:
                            description: The HTTP method. Default GET.
                            enum:
                            - GET
                            - POST
                            - PUT
                            - DELETE
                            type: string
                          path:
                            description: A template for the URL path, without the query string.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The URL query parameters. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: >-
                                    A template for the parameter's name. If `value` is not set, the name is sent
                                    without '='.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "A template for the parameter's value. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            type: array
                            nullable: true
                        required:
                        - path
                        type: object
                        nullable: true
                      of:
                        description: |-
                          Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                          Leaving: the member that leaves.

                          EachSurvivor: every other member.

                          EachMember: every member.
                        enum:
                        - Leaving
                        - EachSurvivor
                        - EachMember
                        type: string
                      promql:
                        description: >-
                          A template for a PromQL query that returns one number. The expression reads the
                          number from the variable `value`. This field is allowed only in gates and
                          progress.
                        maxLength: 4096
                        minLength: 1
                        type: string
                    required:
                    - expr
                    type: object
                    x-kubernetes-validations:
                    - message: set either http or promql, not both
                      rule: "!has(self.http) || !has(self.promql)"
                    - message: "a promql query goes to Prometheus, not to members: remove `of`"
                      rule: "!has(self.of) || !has(self.promql)"
                    nullable: true
                  leaving:
                    description: "The queries that show whether a commit (a step that cannot be undone) has begun to take effect on the member. The member counts as leaving if any result is true, and as not leaving if all are false. Without this field, the operator always assumes that a commit may have taken effect. Required if a step has commits: true and is not repeatable."
                    items:
                      properties:
                        expr:
                          description: |-
                            The CEL expression that evaluates the response. docs/guide/profiles.md has its grammar.

                            Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                          maxLength: 512
                          minLength: 1
                          type: string
                        http:
                          description: "The request to the member. The expression reads the response from the variables json and status. Default: no request. The expression then reads the variable `members`, the member list that the queried member reports."
                          properties:
                            body:
                              description: "A template for the JSON body. Default: none."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            method:
                              description: The HTTP method. Default GET.
                              enum:
                              - GET
                              - POST
                              - PUT
                              - DELETE
                              type: string
                            path:
                              description: A template for the URL path, without the query string.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            query:
                              description: The URL query parameters. They are sent in this order.
                              items:
                                properties:
                                  name:
                                    description: >-
                                      A template for the parameter's name. If `value` is not set, the name is sent
                                      without '='.
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                  value:
                                    description: "A template for the parameter's value. Default: none."
                                    maxLength: 1024
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 16
                              type: array
                              nullable: true
                          required:
                          - path
                          type: object
                          nullable: true
                        of:
                          description: |-
                            Which members are queried. The result is true only if it is true for all of them. This field is allowed only in gates, doneWhen and residue, because the other queries have fixed recipients. Default: EachMember in gates, otherwise Leaving.

                            Leaving: the member that leaves.

                            EachSurvivor: every other member.

                            EachMember: every member.
                          enum:
                          - Leaving
                          - EachSurvivor
                          - EachMember
                          type: string
                        promql:
                          description: >-
                            A template for a PromQL query that returns one number. The expression reads the
                            number from the variable `value`. This field is allowed only in gates and
                            progress.
                          maxLength: 4096
                          minLength: 1
                          type: string
                      required:
                      - expr
                      type: object
                      x-kubernetes-validations:
                      - message: set either http or promql, not both
                        rule: "!has(self.http) || !has(self.promql)"
                      - message: "a promql query goes to Prometheus, not to members: remove `of`"
                        rule: "!has(self.of) || !has(self.promql)"
                    maxItems: 8
                    type: array
                    nullable: true
                  mayStayReady:
                    description: >-
                      Whether the operator may remove the pod of an idle member although the pod is
                      Ready. Set it to true only if the member merely forwards requests, so that its
                      clients lose nothing when it stops. It requires the `idle` field. Default false.
                    type: boolean
                type: object
                nullable: true
              times:
                description: The timeouts and delays of membership operations.
                properties:
                  confirmSeconds:
                    description: "How many seconds the proof that a member has left must hold without interruption: 0 to 86400, default 0. Keep 0 if a member restarts by itself soon after leaving."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  gossipSeconds:
                    description: "Seconds until a change is known to every member: 1 to 86400, default 30."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  inFlightSeconds:
                    description: "Seconds during which a request can still take effect, even if its sender has crashed or the response was lost: 1 to 86400, default 90. It must be at least 5 more than the longest timeoutSeconds. Before this time is over, the operator never concludes that a request had no effect."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  retrySeconds:
                    description: "Seconds between two attempts to send the same request: 1 to 86400, default 30."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  settleSeconds:
                    description: "Seconds for which all members must agree and be healthy before an operation ends: 0 to 86400, default 30."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  stallSeconds:
                    description: "Seconds without progress after which a step counts as stuck: 1 to 86400, default 300."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  totalSeconds:
                    description: "Seconds after which an operation is aborted, if that is still possible: 1 to 86400, default 3600."
                    maximum: 86400
                    minimum: 1
                    type: integer
                type: object
                nullable: true
            required:
            - drained
            - member
            - membership
            type: object
          status:
            description: Whether the profile can be used. Only the operator writes the status.
            properties:
              conditions:
                description: >-
                  The Accepted condition. It is True if the profile can be used. If it is False,
                  its message lists each invalid field and its error.
                items:
                  properties:
                    lastTransitionTime:
                      description: When the status last changed, for example from True to False.
                      format: date-time
                      type: string
                    message:
                      description: A human-readable explanation of the reason.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the spec that this condition is about.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Why the condition has this status, in one word.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    status:
                      description: Whether the condition is true.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Name of the condition. The description of `conditions` lists the names.
                      maxLength: 316
                      minLength: 1
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              observedGeneration:
                description: Generation of the spec that this status is about.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: MembershipProfile
        type: object
    served: true
    storage: true
    subresources:
      status: {}
