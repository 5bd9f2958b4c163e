{{- include "hearth.check" . -}}
{{- $isCluster := .Values.cluster.enabled -}}
{{- $repository := required "Set image.repository to Hearth's image." .Values.image.repository -}}
{{- $tag := required "Set image.tag to Hearth's version." (.Values.image.tag | default .Chart.AppVersion) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "hearth.name" . }}
  labels: {{- include "hearth.labels" . | nindent 4 }}
spec:
  replicas: {{ include "hearth.replicas" . }}
  serviceName: {{ include "hearth.name" . }}
  # With OrderedReady, a pod that isn't ready would never be replaced, and would hold up the others.
  podManagementPolicy: Parallel
  {{- if $isCluster }}
  # A new pod takes over its share of the partitions before the next one stops.
  minReadySeconds: 10
  {{- end }}
  selector:
    matchLabels: {{- include "hearth.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "hearth.selector" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      automountServiceAccountToken: false
      # The variables for a Service named "hearth" would look like settings.
      enableServiceLinks: false
      # A single server stops within 10 seconds. A cluster node first hands off its sessions.
      terminationGracePeriodSeconds: 300
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "hearth.selector" . | nindent 20 }}
      {{- end }}
      containers:
        - name: hearth
          image: {{ printf "%s:%s" $repository $tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- with .Values.existingSecret }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          env: {{- include "hearth.env" . | nindent 12 }}
          {{- if .Values.maintenance }}
          # Without the port "http", the Service sends this pod no requests.
          command:
            - /usr/lib/hearth/bin/python3
            - -c
            - "import signal; signal.signal(signal.SIGTERM, lambda *_: None); signal.pause()"
          {{- else }}
          ports:
            - {name: http, containerPort: 8080, protocol: TCP}
            {{- range include "hearth.voicePorts" . | splitList " " }}
            - name: voice-{{ . }}
              containerPort: {{ . }}
              protocol: UDP
              {{- if eq $.Values.voice.expose "hostPort" }}
              hostPort: {{ . }}
              {{- end }}
            {{- end }}
          # A migration can take long, and starts over if it is interrupted.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 10800
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            {{- if $isCluster }}
            # Without a role, an engine's outage would take every pod out of service.
            httpGet: {path: "/readyz?role=rest", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
            {{- else }}
            # No other pod can take the clients. With a full disk, they can still read and delete.
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 6
            {{- end }}
          {{- if $isCluster }}
          # SIGTERM closes the port at once, so the ingress must learn first that the pod is leaving.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          {{- end }}
          {{- end }}
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ include "hearth.templateSize" . }}}}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
