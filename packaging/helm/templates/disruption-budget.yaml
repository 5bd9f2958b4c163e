{{- /* A budget for a single pod could only block the draining of its node. */}}
{{- if gt (include "hearth.replicas" . | int) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "hearth.name" . }}
  labels: {{- include "hearth.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "hearth.selector" . | nindent 6 }}
{{- end }}
