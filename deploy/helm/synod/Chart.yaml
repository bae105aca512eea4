apiVersion: v2
name: synod
description: A managed Synod cluster, for clients of etcd, ZooKeeper, Consul, SQS, S3, WebDAV and PostgreSQL
type: application
version: 0.14.0
appVersion: 0.14.0
# The pods' preStop hook uses the action `sleep`.
kubeVersion: ">=1.30.0-0"
