# Generated from crates/api by `make generate`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: membershipprofiles.metricautoscaler.dev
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
    - description: Time since it was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: "Why the profile cannot be used: each wrong field, and what is wrong with it."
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
              How the operator asks the members of one kind of cluster, and how members leave
              and are forgotten.
            properties:
              drain:
                description: "The steps that make a member leave, in this order. Default: none. The operator then only waits until `drained` is true."
                items:
                  properties:
                    act:
                      description: The request that carries out the step.
                      properties:
                        forEach:
                          description: "Sends the request once for each item of a list. The operator first gets this list from the same member. The request can use the variables item.FIELD, or item if the items are texts. If the list is empty, nothing is sent. Default: the request is sent once."
                          properties:
                            expr:
                              description: "An expression that gives the items: a list of at most 32 objects or texts."
                              maxLength: 512
                              minLength: 1
                              type: string
                            http:
                              description: The request for the list. It goes to the same member.
                              properties:
                                body:
                                  description: "The body, in JSON: a template. Default: none."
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
                                  description: "The path of the URL, from the first slash to the question mark: a template."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                query:
                                  description: The parts of the URL after the question mark. They are sent in this order.
                                  items:
                                    properties:
                                      name:
                                        description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                        maxLength: 1024
                                        minLength: 1
                                        type: string
                                      value:
                                        description: "The text after the '=': a template. Default: none."
                                        maxLength: 1024
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  maxItems: 16
                                  minItems: 1
                                  type: array
                              required:
                              - path
                              type: object
                          required:
                          - expr
                          - http
                          type: object
                        http:
                          description: The request.
                          properties:
                            body:
                              description: "The body, in JSON: a template. Default: none."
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
                              description: "The path of the URL, from the first slash to the question mark: a template."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            query:
                              description: The parts of the URL after the question mark. They are sent in this order.
                              items:
                                properties:
                                  name:
                                    description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                  value:
                                    description: "The text after the '=': a template. Default: none."
                                    maxLength: 1024
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 16
                              minItems: 1
                              type: array
                          required:
                          - path
                          type: object
                        okWhen:
                          description: "Whether the reply is as expected: an expression that reads json and status. Default: any status from 200 to 299."
                          maxLength: 512
                          minLength: 1
                          type: string
                        refusedWhen:
                          description: "Whether the reply says that the request was certainly not carried out: an expression that reads json and status. The operation is then taken back, if that is still possible. Default: replies are never refusals."
                          maxLength: 512
                          minLength: 1
                          type: string
                        timeoutSeconds:
                          description: "How many seconds the operator waits for the reply: 1 to 60, default 10. The request can go on after that, for up to times.inFlightSeconds."
                          maximum: 60
                          minimum: 1
                          type: integer
                        to:
                          description: |-
                            Which member gets the request.

                            Leaving: the member that leaves.

                            AnySurvivor: the first of the other members that still lists the leaving member. If none lists it, the first other member that answers gets the request. That can happen when the leaving member has no pod, or is forgotten a second time.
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
                        Whether the step cannot be undone. The leave is final once the operator stores
                        its intent to send this step. The only exception is proof that the member has not
                        begun to leave. Default false.
                      type: boolean
                    doneWhen:
                      description: >-
                        The question that shows that the step is done. The reply to the request does
                        not count as proof. The operator also asks before it sends the step, and skips a
                        step that is already done.
                      properties:
                        expr:
                          description: |-
                            The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                            Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                          maxLength: 512
                          minLength: 1
                          type: string
                        http:
                          description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                          properties:
                            body:
                              description: "The body, in JSON: a template. Default: none."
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
                              description: "The path of the URL, from the first slash to the question mark: a template."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            query:
                              description: The parts of the URL after the question mark. They are sent in this order.
                              items:
                                properties:
                                  name:
                                    description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                  value:
                                    description: "The text after the '=': a template. Default: none."
                                    maxLength: 1024
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 16
                              minItems: 1
                              type: array
                          required:
                          - path
                          type: object
                        of:
                          description: |-
                            Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                            Leaving: the member that leaves.

                            EachSurvivor: every other member.

                            EachMember: every member.
                          enum:
                          - Leaving
                          - EachSurvivor
                          - EachMember
                          type: string
                        promql:
                          description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                          maxLength: 4096
                          minLength: 1
                          type: string
                      required:
                      - expr
                      type: object
                      x-kubernetes-validations:
                      - message: ask by http or by promql, not by both
                        rule: "!has(self.http) || !has(self.promql)"
                      - message: "promql is asked of Prometheus: leave out `of`"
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
                      description: "Whether the operator may send the step again while it does not know that the step is done. Default false: it sends the step once."
                      type: boolean
                    undo:
                      description: "How the step is undone. Default: there is nothing to undo."
                      properties:
                        act:
                          description: The request that undoes the step. The operator may send it several times.
                          properties:
                            forEach:
                              description: "Sends the request once for each item of a list. The operator first gets this list from the same member. The request can use the variables item.FIELD, or item if the items are texts. If the list is empty, nothing is sent. Default: the request is sent once."
                              properties:
                                expr:
                                  description: "An expression that gives the items: a list of at most 32 objects or texts."
                                  maxLength: 512
                                  minLength: 1
                                  type: string
                                http:
                                  description: The request for the list. It goes to the same member.
                                  properties:
                                    body:
                                      description: "The body, in JSON: a template. Default: none."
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
                                      description: "The path of the URL, from the first slash to the question mark: a template."
                                      maxLength: 1024
                                      minLength: 1
                                      type: string
                                    query:
                                      description: The parts of the URL after the question mark. They are sent in this order.
                                      items:
                                        properties:
                                          name:
                                            description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                            maxLength: 1024
                                            minLength: 1
                                            type: string
                                          value:
                                            description: "The text after the '=': a template. Default: none."
                                            maxLength: 1024
                                            type: string
                                        required:
                                        - name
                                        type: object
                                      maxItems: 16
                                      minItems: 1
                                      type: array
                                  required:
                                  - path
                                  type: object
                              required:
                              - expr
                              - http
                              type: object
                            http:
                              description: The request.
                              properties:
                                body:
                                  description: "The body, in JSON: a template. Default: none."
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
                                  description: "The path of the URL, from the first slash to the question mark: a template."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                query:
                                  description: The parts of the URL after the question mark. They are sent in this order.
                                  items:
                                    properties:
                                      name:
                                        description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                        maxLength: 1024
                                        minLength: 1
                                        type: string
                                      value:
                                        description: "The text after the '=': a template. Default: none."
                                        maxLength: 1024
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  maxItems: 16
                                  minItems: 1
                                  type: array
                              required:
                              - path
                              type: object
                            okWhen:
                              description: "Whether the reply is as expected: an expression that reads json and status. Default: any status from 200 to 299."
                              maxLength: 512
                              minLength: 1
                              type: string
                            refusedWhen:
                              description: "Whether the reply says that the request was certainly not carried out: an expression that reads json and status. The operation is then taken back, if that is still possible. Default: replies are never refusals."
                              maxLength: 512
                              minLength: 1
                              type: string
                            timeoutSeconds:
                              description: "How many seconds the operator waits for the reply: 1 to 60, default 10. The request can go on after that, for up to times.inFlightSeconds."
                              maximum: 60
                              minimum: 1
                              type: integer
                            to:
                              description: |-
                                Which member gets the request.

                                Leaving: the member that leaves.

                                AnySurvivor: the first of the other members that still lists the leaving member. If none lists it, the first other member that answers gets the request. That can happen when the leaving member has no pod, or is forgotten a second time.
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
                            Whether something of the step is left. The operator undoes the step until it knows that nothing is left.

                            An effect can outlive the pod: for example, the member's name stays on a list of members that must not be given data. The next pod has the same name. For such a step, set `of: EachSurvivor` here, and `to: AnySurvivor` in `act`. The operator then also undoes the step after a leave, and before it adds a pod of that name.
                          properties:
                            expr:
                              description: |-
                                The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                                Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                              maxLength: 512
                              minLength: 1
                              type: string
                            http:
                              description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                              properties:
                                body:
                                  description: "The body, in JSON: a template. Default: none."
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
                                  description: "The path of the URL, from the first slash to the question mark: a template."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                query:
                                  description: The parts of the URL after the question mark. They are sent in this order.
                                  items:
                                    properties:
                                      name:
                                        description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                        maxLength: 1024
                                        minLength: 1
                                        type: string
                                      value:
                                        description: "The text after the '=': a template. Default: none."
                                        maxLength: 1024
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  maxItems: 16
                                  minItems: 1
                                  type: array
                              required:
                              - path
                              type: object
                            of:
                              description: |-
                                Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                                Leaving: the member that leaves.

                                EachSurvivor: every other member.

                                EachMember: every member.
                              enum:
                              - Leaving
                              - EachSurvivor
                              - EachMember
                              type: string
                            promql:
                              description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                              maxLength: 4096
                              minLength: 1
                              type: string
                          required:
                          - expr
                          type: object
                          x-kubernetes-validations:
                          - message: ask by http or by promql, not by both
                            rule: "!has(self.http) || !has(self.promql)"
                          - message: "promql is asked of Prometheus: leave out `of`"
                            rule: "!has(self.of) || !has(self.promql)"
                      required:
                      - act
                      - residue
                      type: object
                  required:
                  - act
                  - doneWhen
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: "a step that commits cannot be undone: set either undo or commits, not both"
                    rule: "!(has(self.commits) && self.commits && has(self.undo))"
                maxItems: 8
                minItems: 1
                type: array
              drained:
                description: >-
                  The proof that the member has left the cluster. The operator asks every other
                  member, and all must confirm it. If the expression tests a list in the answer, it
                  must also test that the list is not empty.
                properties:
                  expr:
                    description: |-
                      The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                      Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                    maxLength: 512
                    minLength: 1
                    type: string
                  http:
                    description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                    properties:
                      body:
                        description: "The body, in JSON: a template. Default: none."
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
                        description: "The path of the URL, from the first slash to the question mark: a template."
                        maxLength: 1024
                        minLength: 1
                        type: string
                      query:
                        description: The parts of the URL after the question mark. They are sent in this order.
                        items:
                          properties:
                            name:
                              description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            value:
                              description: "The text after the '=': a template. Default: none."
                              maxLength: 1024
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        minItems: 1
                        type: array
                    required:
                    - path
                    type: object
                  of:
                    description: |-
                      Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                      Leaving: the member that leaves.

                      EachSurvivor: every other member.

                      EachMember: every member.
                    enum:
                    - Leaving
                    - EachSurvivor
                    - EachMember
                    type: string
                  promql:
                    description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                    maxLength: 4096
                    minLength: 1
                    type: string
                required:
                - expr
                type: object
                x-kubernetes-validations:
                - message: ask by http or by promql, not by both
                  rule: "!has(self.http) || !has(self.promql)"
                - message: "promql is asked of Prometheus: leave out `of`"
                  rule: "!has(self.of) || !has(self.promql)"
              forget:
                description: "The request that makes the other members forget a member whose pod is gone but which they still list. Default: none. The others then forget it by themselves, or a person must remove it."
                properties:
                  forEach:
                    description: "Sends the request once for each item of a list. The operator first gets this list from the same member. The request can use the variables item.FIELD, or item if the items are texts. If the list is empty, nothing is sent. Default: the request is sent once."
                    properties:
                      expr:
                        description: "An expression that gives the items: a list of at most 32 objects or texts."
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: The request for the list. It goes to the same member.
                        properties:
                          body:
                            description: "The body, in JSON: a template. Default: none."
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
                            description: "The path of the URL, from the first slash to the question mark: a template."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The parts of the URL after the question mark. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "The text after the '=': a template. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            minItems: 1
                            type: array
                        required:
                        - path
                        type: object
                    required:
                    - expr
                    - http
                    type: object
                  http:
                    description: The request.
                    properties:
                      body:
                        description: "The body, in JSON: a template. Default: none."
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
                        description: "The path of the URL, from the first slash to the question mark: a template."
                        maxLength: 1024
                        minLength: 1
                        type: string
                      query:
                        description: The parts of the URL after the question mark. They are sent in this order.
                        items:
                          properties:
                            name:
                              description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            value:
                              description: "The text after the '=': a template. Default: none."
                              maxLength: 1024
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        minItems: 1
                        type: array
                    required:
                    - path
                    type: object
                  okWhen:
                    description: "Whether the reply is as expected: an expression that reads json and status. Default: any status from 200 to 299."
                    maxLength: 512
                    minLength: 1
                    type: string
                  refusedWhen:
                    description: "Whether the reply says that the request was certainly not carried out: an expression that reads json and status. The operation is then taken back, if that is still possible. Default: replies are never refusals."
                    maxLength: 512
                    minLength: 1
                    type: string
                  timeoutSeconds:
                    description: "How many seconds the operator waits for the reply: 1 to 60, default 10. The request can go on after that, for up to times.inFlightSeconds."
                    maximum: 60
                    minimum: 1
                    type: integer
                  to:
                    description: |-
                      Which member gets the request.

                      Leaving: the member that leaves.

                      AnySurvivor: the first of the other members that still lists the leaving member. If none lists it, the first other member that answers gets the request. That can happen when the leaving member has no pod, or is forgotten a second time.
                    enum:
                    - Leaving
                    - AnySurvivor
                    type: string
                required:
                - http
                - to
                type: object
              gates:
                description: "Additional conditions that must be true before a member leaves. Default: none. The operator always checks these conditions: all pods are Ready, all members agree and are healthy, a quorum remains, no rollout runs, and the PodDisruptionBudgets have room."
                items:
                  properties:
                    ask:
                      description: >-
                        The question of the gate. The gate is open if the answer of everyone who is
                        asked is true. While an answer is unknown, the gate is closed.
                      properties:
                        expr:
                          description: |-
                            The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                            Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                          maxLength: 512
                          minLength: 1
                          type: string
                        http:
                          description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                          properties:
                            body:
                              description: "The body, in JSON: a template. Default: none."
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
                              description: "The path of the URL, from the first slash to the question mark: a template."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            query:
                              description: The parts of the URL after the question mark. They are sent in this order.
                              items:
                                properties:
                                  name:
                                    description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                  value:
                                    description: "The text after the '=': a template. Default: none."
                                    maxLength: 1024
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 16
                              minItems: 1
                              type: array
                          required:
                          - path
                          type: object
                        of:
                          description: |-
                            Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                            Leaving: the member that leaves.

                            EachSurvivor: every other member.

                            EachMember: every member.
                          enum:
                          - Leaving
                          - EachSurvivor
                          - EachMember
                          type: string
                        promql:
                          description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                          maxLength: 4096
                          minLength: 1
                          type: string
                      required:
                      - expr
                      type: object
                      x-kubernetes-validations:
                      - message: ask by http or by promql, not by both
                        rule: "!has(self.http) || !has(self.promql)"
                      - message: "promql is asked of Prometheus: leave out `of`"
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
                minItems: 1
                type: array
              member:
                description: The name of a member, and how the operator reaches it.
                properties:
                  container:
                    description: >-
                      Name of the container in which the member runs. The member counts as stopped
                      when this container is not running and the port refuses connections. If the name is
                      left out or matches no container, the operator looks at all containers of the
                      pod.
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
                        description: "Whether the operator sends requests without the secret if the file does not exist. Default false: no requests."
                        type: boolean
                    required:
                    - header
                    - name
                    type: object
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
                    description: "Certificates for requests by HTTPS. Default: none, so the operator uses HTTP."
                    properties:
                      name:
                        description: |-
                          Name of the certificates: lower case letters, digits and '-'. The operator reads these files in its credentials directory. NAMESPACE is the namespace of the MetricAutoscaler.

                          NAMESPACE.NAME.ca.crt: the certificate authorities that the operator trusts.

                          NAMESPACE.NAME.tls.crt and NAMESPACE.NAME.tls.key: the operator's own certificate and key. They are only needed if members ask for a client certificate.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: "name must be a DNS label: lower case letters, digits and '-', with a letter or digit first and last"
                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      serverName:
                        description: "The DNS name that the certificate of a member must be valid for: a template with the variables of member.name. The operator does not look the name up, because it calls the IP of the pod. Default: `$(pod).$(service).$(namespace).svc.$(domain)`"
                        maxLength: 1024
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                required:
                - name
                - port
                type: object
              membership:
                description: >-
                  Which members belong to the cluster, and whether it is healthy. The operator
                  asks every member, because an isolated member can give another answer than the rest.
                properties:
                  healthy:
                    description: Whether the cluster is healthy, as the asked member sees it.
                    properties:
                      expr:
                        description: |-
                          The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                          Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                        properties:
                          body:
                            description: "The body, in JSON: a template. Default: none."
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
                            description: "The path of the URL, from the first slash to the question mark: a template."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The parts of the URL after the question mark. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "The text after the '=': a template. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            minItems: 1
                            type: array
                        required:
                        - path
                        type: object
                      of:
                        description: |-
                          Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                          Leaving: the member that leaves.

                          EachSurvivor: every other member.

                          EachMember: every member.
                        enum:
                        - Leaving
                        - EachSurvivor
                        - EachMember
                        type: string
                      promql:
                        description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                        maxLength: 4096
                        minLength: 1
                        type: string
                    required:
                    - expr
                    type: object
                    x-kubernetes-validations:
                    - message: ask by http or by promql, not by both
                      rule: "!has(self.http) || !has(self.promql)"
                    - message: "promql is asked of Prometheus: leave out `of`"
                      rule: "!has(self.of) || !has(self.promql)"
                  members:
                    description: >-
                      The members that the asked member lists. The expression gives a list of names.
                      An empty list does not count as an answer.
                    properties:
                      expr:
                        description: |-
                          The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                          Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                        properties:
                          body:
                            description: "The body, in JSON: a template. Default: none."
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
                            description: "The path of the URL, from the first slash to the question mark: a template."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The parts of the URL after the question mark. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "The text after the '=': a template. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            minItems: 1
                            type: array
                        required:
                        - path
                        type: object
                      of:
                        description: |-
                          Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                          Leaving: the member that leaves.

                          EachSurvivor: every other member.

                          EachMember: every member.
                        enum:
                        - Leaving
                        - EachSurvivor
                        - EachMember
                        type: string
                      promql:
                        description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                        maxLength: 4096
                        minLength: 1
                        type: string
                    required:
                    - expr
                    type: object
                    x-kubernetes-validations:
                    - message: ask by http or by promql, not by both
                      rule: "!has(self.http) || !has(self.promql)"
                    - message: "promql is asked of Prometheus: leave out `of`"
                      rule: "!has(self.of) || !has(self.promql)"
                required:
                - healthy
                - members
                type: object
              progress:
                description: "A number that changes while a member leaves. The leaving member or Prometheus gives it. It must be 0 for a member without data. If it stays the same for times.stallSeconds, the member is stuck. Default: only the steps show progress."
                properties:
                  expr:
                    description: |-
                      The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                      Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                    maxLength: 512
                    minLength: 1
                    type: string
                  http:
                    description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                    properties:
                      body:
                        description: "The body, in JSON: a template. Default: none."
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
                        description: "The path of the URL, from the first slash to the question mark: a template."
                        maxLength: 1024
                        minLength: 1
                        type: string
                      query:
                        description: The parts of the URL after the question mark. They are sent in this order.
                        items:
                          properties:
                            name:
                              description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            value:
                              description: "The text after the '=': a template. Default: none."
                              maxLength: 1024
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        minItems: 1
                        type: array
                    required:
                    - path
                    type: object
                  of:
                    description: |-
                      Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                      Leaving: the member that leaves.

                      EachSurvivor: every other member.

                      EachMember: every member.
                    enum:
                    - Leaving
                    - EachSurvivor
                    - EachMember
                    type: string
                  promql:
                    description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                    maxLength: 4096
                    minLength: 1
                    type: string
                required:
                - expr
                type: object
                x-kubernetes-validations:
                - message: ask by http or by promql, not by both
                  rule: "!has(self.http) || !has(self.promql)"
                - message: "promql is asked of Prometheus: leave out `of`"
                  rule: "!has(self.of) || !has(self.promql)"
              quorum:
                description: |-
                  How many members must remain. Default Majority.

                  One: one member is enough.

                  Majority: the cluster needs more than half of its members. If there are only two, none can leave.

                  MajorityOrOne: the same, but one of two members can leave.
                enum:
                - One
                - Majority
                - MajorityOrOne
                type: string
              sizes:
                description: "The allowed sizes of the cluster. The operator rounds the wanted size up to an allowed one. If there is none up to maxReplicas, it rounds down. On the way, the cluster has each size in between for a short time. Default: any size."
                properties:
                  allowed:
                    description: "Which sizes are allowed: any, odd ones, or those in `list`."
                    enum:
                    - Any
                    - Odd
                    - List
                    type: string
                  list:
                    description: "The allowed sizes, in ascending order. Only with allowed: List."
                    items:
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    maxItems: 32
                    minItems: 1
                    type: array
                required:
                - allowed
                type: object
                x-kubernetes-validations:
                - message: set list if and only if allowed is List
                  rule: (self.allowed == 'List') == has(self.list)
              subject:
                description: "What a member says about itself while it leaves or joins. Default: nothing. The operator then knows only that a stopped member serves no clients."
                properties:
                  idle:
                    description: >-
                      Whether the member has no clients (or no data) left. Without this field, a
                      member that has left keeps its pod until the member is stopped.
                    properties:
                      expr:
                        description: |-
                          The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                          Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                        maxLength: 512
                        minLength: 1
                        type: string
                      http:
                        description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                        properties:
                          body:
                            description: "The body, in JSON: a template. Default: none."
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
                            description: "The path of the URL, from the first slash to the question mark: a template."
                            maxLength: 1024
                            minLength: 1
                            type: string
                          query:
                            description: The parts of the URL after the question mark. They are sent in this order.
                            items:
                              properties:
                                name:
                                  description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                value:
                                  description: "The text after the '=': a template. Default: none."
                                  maxLength: 1024
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 16
                            minItems: 1
                            type: array
                        required:
                        - path
                        type: object
                      of:
                        description: |-
                          Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                          Leaving: the member that leaves.

                          EachSurvivor: every other member.

                          EachMember: every member.
                        enum:
                        - Leaving
                        - EachSurvivor
                        - EachMember
                        type: string
                      promql:
                        description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                        maxLength: 4096
                        minLength: 1
                        type: string
                    required:
                    - expr
                    type: object
                    x-kubernetes-validations:
                    - message: ask by http or by promql, not by both
                      rule: "!has(self.http) || !has(self.promql)"
                    - message: "promql is asked of Prometheus: leave out `of`"
                      rule: "!has(self.of) || !has(self.promql)"
                  leaving:
                    description: >-
                      Whether the member may be leaving for good, because a step that commits has
                      begun. It is leaving if any of these questions is true. It is not leaving if all of
                      them are false. Without this field, the operator always assumes that such a step
                      may have had an effect. Required if a step commits and is not repeatable.
                    items:
                      properties:
                        expr:
                          description: |-
                            The expression that reads the answer, in CEL. docs/reference/profiles.md has its grammar.

                            Example: `json.table.size() > 0 && json.table.all(row, row.Running)`
                          maxLength: 512
                          minLength: 1
                          type: string
                        http:
                          description: "The request to the member. The expression reads the answer as json and status. Default: no request. The expression then reads `members`, the list that the asked member gives."
                          properties:
                            body:
                              description: "The body, in JSON: a template. Default: none."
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
                              description: "The path of the URL, from the first slash to the question mark: a template."
                              maxLength: 1024
                              minLength: 1
                              type: string
                            query:
                              description: The parts of the URL after the question mark. They are sent in this order.
                              items:
                                properties:
                                  name:
                                    description: "The text before the '=': a template. If `value` is not set, only the name is sent."
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                  value:
                                    description: "The text after the '=': a template. Default: none."
                                    maxLength: 1024
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 16
                              minItems: 1
                              type: array
                          required:
                          - path
                          type: object
                        of:
                          description: |-
                            Which members are asked. The result is true only if it is true for all of them. Allowed only in gates, doneWhen and residue, because elsewhere it is fixed who is asked. Default: EachMember in gates, otherwise Leaving.

                            Leaving: the member that leaves.

                            EachSurvivor: every other member.

                            EachMember: every member.
                          enum:
                          - Leaving
                          - EachSurvivor
                          - EachMember
                          type: string
                        promql:
                          description: "A PromQL query that gives one number: a template. The expression reads the number as value. Allowed only in gates and progress."
                          maxLength: 4096
                          minLength: 1
                          type: string
                      required:
                      - expr
                      type: object
                      x-kubernetes-validations:
                      - message: ask by http or by promql, not by both
                        rule: "!has(self.http) || !has(self.promql)"
                      - message: "promql is asked of Prometheus: leave out `of`"
                        rule: "!has(self.of) || !has(self.promql)"
                    maxItems: 8
                    minItems: 1
                    type: array
                  mayStayReady:
                    description: >-
                      Whether the operator may remove the pod of an idle member although the pod is
                      Ready. Set it to true only if a client loses nothing when the member that it uses
                      stops, because the member only forwards requests. It requires `idle`. Default
                      false.
                    type: boolean
                type: object
              times:
                description: How long things take, and how long the operator waits.
                properties:
                  confirmSeconds:
                    description: "How many seconds the proof must hold, in every check: 0 to 86400, default 0. Keep 0 if a member restarts by itself soon after leaving."
                    maximum: 86400
                    minimum: 0
                    type: integer
                  gossipSeconds:
                    description: "Seconds until a change is known to every member: 1 to 86400, default 30."
                    maximum: 86400
                    minimum: 1
                    type: integer
                  inFlightSeconds:
                    description: "Seconds in which a request can still have an effect, even if its sender has crashed or the reply was lost: 1 to 86400, default 90. It must be at least 5 more than the longest timeoutSeconds. Before this time is over, the operator never concludes that a request had no effect."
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
                    description: "Seconds after which an operation is taken back, if that is still possible: 1 to 86400, default 3600."
                    maximum: 86400
                    minimum: 1
                    type: integer
                type: object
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
                  The condition Accepted. It is True if the profile can be used. If it is False,
                  its message names each wrong field and what is wrong with it.
                items:
                  properties:
                    lastTransitionTime:
                      description: When the status last changed, for example from True to False.
                      format: date-time
                      type: string
                    message:
                      description: Details of the reason, with its numbers.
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
