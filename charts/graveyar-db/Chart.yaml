apiVersion: v2
name: graveyar-db
description: A graveyar_db cluster (a replicated event store), managed by graveyar-db-operator
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: '>=1.30.0-0'
keywords: [database, event-store]
