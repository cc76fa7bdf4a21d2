apiVersion: v2
name: kevy
description: A Redis-compatible server that keeps its history, as one server, a replica group or a cluster
type: application
version: 0.1.0
appVersion: latest
kubeVersion: ">=1.30.0-0" # for the sleep before a pod stops
keywords: [redis, valkey, cdc]
