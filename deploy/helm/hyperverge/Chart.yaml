apiVersion: v2
name: hyperverge
description: Checks endpoints from several regions, and notifies people when enough regions agree
type: application
version: 0.5.0
appVersion: "0.5.0"
kubeVersion: ">=1.27.0-0"
