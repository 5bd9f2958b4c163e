apiVersion: v1
kind: Service
metadata:
  name: {{ include "hearth.name" . }}
  labels: {{- include "hearth.labels" . | nindent 4 }}
spec:
  selector: {{- include "hearth.selector" . | nindent 4 }}
  ports: [{name: http, port: 8080, targetPort: http}]
{{- if eq .Values.voice.expose "LoadBalancer" }}
{{- range include "hearth.replicas" . | int | until }}
{{- $pod := printf "%s-%d" (include "hearth.name" $) . }}
---
# A call lives in one pod, so each pod has its own address.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-voice
  labels: {{- include "hearth.labels" $ | nindent 4 }}
  annotations: {{ toJson $.Values.voice.annotations }}
spec:
  type: LoadBalancer
  # Hearth accepts a bot's media only from the address of its gateway connection.
  externalTrafficPolicy: Local
  # Hearth itself decides when a pod carries calls.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    {{- range include "hearth.voicePorts" $ | splitList " " }}
    - {name: voice-{{ . }}, port: {{ . }}, protocol: UDP}
    {{- end }}
{{- end }}
{{- end }}
