apiVersion: v2
name: graveyar-db-operator
description: The operator for graveyar_db clusters, with the definition of the GraveyarCluster resource
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: '>=1.30.0-0'
keywords: [database, event-store, operator]
