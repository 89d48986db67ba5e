# The values that install.sh gives the chart graveyar-db at first. Change them later with helm upgrade.

# Each user gets a Secret of the same name, which my-app.yaml shows how to mount.
users:
  - name: my-app
    grants: [{ actions: [read, append], streams: 'orders-*' }]

# With these requests, three members fit on a small node.
resources:
  requests: { cpu: 50m, memory: 256Mi }

# The remaining values allow what charts/example-application declares.
access:
  - namespaces: [stores]
    grants: [{ actions: [read, append, group-admin, group-push, projection-admin], streams: 'invoices-*' }]
    indexes: ['invoices-*']
config: { webhookAllow: 'invoicer.stores.svc:8080', webhookKeyFile: /webhooks/secret }
volumes: [{ name: webhooks, secret: { secretName: webhook-key } }]
volumeMounts: [{ name: webhooks, mountPath: /webhooks }]
