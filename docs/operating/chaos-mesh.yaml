apiVersion: chaos-mesh.org/v1alpha1
kind: Workflow
metadata: { name: kill-the-leader, namespace: stores }
spec:
  entry: all
  templates:
    - { name: all, templateType: Serial, children: [start, kill, verdict] }
    - name: start
      templateType: StatusCheck
      abortWithStatusCheck: true
      statusCheck:
        mode: Synchronous
        type: HTTP
        timeoutSeconds: 150
        failureThreshold: 1
        http: { method: POST, url: 'http://my-store-verifier.stores:8080/start', criteria: { statusCode: '200' } }
    - name: kill
      templateType: PodChaos
      deadline: 30s
      podChaos:
        action: pod-kill
        mode: one
        selector:
          namespaces: [stores]
          labelSelectors: { graveyar.dev/cluster: my-store, graveyar.dev/role: leader }
    - name: verdict
      templateType: StatusCheck
      abortWithStatusCheck: true
      statusCheck:
        mode: Synchronous
        type: HTTP
        timeoutSeconds: 150
        failureThreshold: 1
        http: { method: GET, url: 'http://my-store-verifier.stores:8080/verdict', criteria: { statusCode: '200' } }
