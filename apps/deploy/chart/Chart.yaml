apiVersion: v2
name: flotilla
description: A Flotilla cluster as a StatefulSet
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.26.0-0"
