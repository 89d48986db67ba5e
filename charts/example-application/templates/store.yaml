# Everything that the application needs in the store.
apiVersion: graveyar.dev/v1alpha1
kind: GraveyarUser
metadata: { name: invoicer }
spec:
  cluster: {{ toJson .Values.cluster }}
  password: true # only KurrentDB's clients need it
  grants:
    - { actions: [read, append, group-admin, group-push, projection-admin], streams: 'invoices-*' }
---
apiVersion: graveyar.dev/v1alpha1
kind: GraveyarConsumerGroup
metadata: { name: invoices-mail }
spec:
  cluster: {{ toJson .Values.cluster }}
  user: invoicer
  source: { stream: invoices-issued }
  settings: { longestRetryMillis: 2000, acknowledgeMillis: 5000 }
  webhook:
    url: http://invoicer.{{ .Release.Namespace }}.svc:8080/events
    secretName: {{ quote .Values.webhookSecret }}
---
apiVersion: graveyar.dev/v1alpha1
kind: GraveyarProjection
metadata: { name: invoices-total }
spec:
  cluster: {{ toJson .Values.cluster }}
  user: invoicer
  script: |
    fromStream('invoices-issued').when({
      $init: () => ({ cents: 0 }),
      issued: (state, event) => ({ cents: state.cents + event.data.cents }),
    });
---
apiVersion: graveyar.dev/v1alpha1
kind: GraveyarIndex
metadata: { name: invoices-customer }
spec:
  cluster: {{ toJson .Values.cluster }}
  user: invoicer
  field: { data: customer }
  types: [issued]
  deletionPolicy: Delete # an index can be built again
