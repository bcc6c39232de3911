{{- if eq (empty .Values.certificateSecret) (not .Values.insecure) }}
{{- fail "set either certificateSecret, to a secret with ca.crt, node.crt and node.key, or insecure=true" }}
{{- end }}
{{- $scheme := .Values.insecure | ternary "HTTP" "HTTPS" }}
{{- $safeStopSeconds := int .Values.safeStopSeconds }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "flotilla.metadata" . | nindent 2 }}
spec:
  serviceName: {{ include "flotilla.name" . }}
  replicas: {{ int .Values.replicas }}
  # No node becomes ready alone. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      {{- include "flotilla.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "flotilla.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      # After the hook, a node needs up to 40 s to hand on what it leads.
      terminationGracePeriodSeconds: {{ add $safeStopSeconds 40 }}
      {{- with include "flotilla.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      # The variables for a service named flotilla would begin with FLOTILLA_, as the node's options do.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        {{- range $key, $policy := dict "kubernetes.io/hostname" .Values.spread.hosts "topology.kubernetes.io/zone" .Values.spread.zones }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $policy }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              {{- include "flotilla.selector" $ | nindent 14 }}
        {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      containers:
        - name: node
          image: {{ printf "%s:%s" (required "set image.repository" .Values.image.repository) (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [flotilla-node, --log-format, json]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            # The root of a new volume is not empty, and belongs to root.
            - { name: FLOTILLA_DATA_DIR, value: /data/node }
            - { name: FLOTILLA_LISTEN, value: "{{ .Values.listenHost }}:7410" }
            - { name: FLOTILLA_HTTP, value: "{{ .Values.listenHost }}:7411" }
            - { name: FLOTILLA_ADVERTISE, value: "$(POD_NAME).{{ include "flotilla.domain" . }}:7410" }
            - { name: FLOTILLA_JOIN, value: {{ include "flotilla.join" . | quote }} }
            - { name: FLOTILLA_LABEL, value: {{ include "flotilla.nodeLabels" . | quote }} }
            {{- if .Values.insecure }}
            - { name: FLOTILLA_INSECURE, value: "true" }
            {{- else }}
            - { name: FLOTILLA_CERTS, value: /certs }
            {{- end }}
            {{- range $name, $value := .Values.env }}
            {{- if kindIs "map" $value }}
            - { name: {{ quote $name }}, valueFrom: {{ toJson $value.valueFrom }} }
            {{- else }}
            {{- /* Helm reads every number as a float, and would write a large one with an exponent. */}}
            - { name: {{ quote $name }}, value: {{ kindIs "float64" $value | ternary (int64 $value) $value | quote }} }
            {{- end }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - { name: flotilla, containerPort: 7410 }
            - { name: console, containerPort: 7411 }
          startupProbe:
            httpGet: { path: /livez, port: console, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
            terminationGracePeriodSeconds: 40
          livenessProbe:
            httpGet: { path: /livez, port: console, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that hangs is of no use to the cluster, so its restart does not wait long for the hook.
            terminationGracePeriodSeconds: 40
          readinessProbe:
            httpGet: { path: /readyz, port: console, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          {{- if $safeStopSeconds }}
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    {{- .Files.Get "files/await-safe-stop.sh" | replace "\r" "" | trim | nindent 20 }}
                  - await-safe-stop
                  - {{ quote $safeStopSeconds }}
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: scratch, mountPath: /tmp }
            {{- if not .Values.insecure }}
            - { name: certificates, mountPath: /certs, readOnly: true }
            {{- end }}
            {{- if .Values.archiveKeySecret }}
            - { name: archive-key, mountPath: /archive-key, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - { name: scratch, emptyDir: {} }
        {{- if not .Values.insecure }}
        - name: certificates
          secret:
            secretName: {{ quote .Values.certificateSecret }}
            # Octal 0440.
            defaultMode: 288
            # Anything else in the secret, such as the authority's key, stays out of the pod.
            items:
              - { key: ca.crt, path: ca.crt }
              - { key: node.crt, path: node.crt }
              - { key: node.key, path: node.key }
        {{- end }}
        {{- with .Values.archiveKeySecret }}
        - name: archive-key
          secret:
            secretName: {{ quote . }}
            defaultMode: 288
            items:
              - { key: archive.key, path: archive.key }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.storage.size }}
