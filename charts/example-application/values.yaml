# After charts/first-steps/install.sh:
#   helm install invoicer charts/example-application --namespace stores --wait
# For another cluster, docs/operating/kubernetes/objects.md says what it must allow, and how to create the Secret.
cluster: { name: my-store, namespace: stores }
webhookSecret: invoicer-webhook
# The image of the server has Node and the SDK, so the example needs no image of its own.
# Without a tag, the chart takes the image that the cluster runs.
image: { repository: graveyar_db, tag: '', pullPolicy: IfNotPresent }
