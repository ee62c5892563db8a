apiVersion: v2
name: mycel
description: A private mycel cluster of lasting members and ephemeral workers
type: application
version: 2.1.0
appVersion: 2.1.0
kubeVersion: ">=1.27.0-0"
