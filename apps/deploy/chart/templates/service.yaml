apiVersion: v1
kind: Service
metadata:
  {{- include "flotilla.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # Nodes have to find each other before they can be ready, and a pod that waits to stop still serves.
  publishNotReadyAddresses: true
  selector:
    {{- include "flotilla.selector" . | nindent 4 }}
  ports:
    - { name: flotilla, port: 7410, targetPort: flotilla }
    - { name: console, port: 7411, targetPort: console }
