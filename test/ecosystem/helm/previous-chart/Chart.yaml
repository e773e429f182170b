apiVersion: v2
name: etcd
description: For the adoption test. It has the names, labels, peer URLs and volume layout of a release of Bitnami's chart.
version: 0.0.0
