apiVersion: v2
name: hyperverge
description: Multi-region uptime and API monitoring with quorum-based alerting
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
