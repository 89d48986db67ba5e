# docs/operating/kubernetes/objects.md says what the cluster must allow, and how to create the Secret.
#   helm install invoicer charts/example-application --namespace billing --set image.tag=VERSION
cluster: { name: my-store, namespace: stores }
webhookSecret: invoicer-webhook
# The image of the server has Node and the SDK, so the example needs no image of its own.
image: { repository: graveyar_db, tag: '', pullPolicy: IfNotPresent }
