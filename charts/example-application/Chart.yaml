apiVersion: v2
name: example-application
description: An application with its user, consumer group, webhook, projection and index. Copy it for your own.
version: 0.9.0
