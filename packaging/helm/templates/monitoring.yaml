{{- $labels := merge (include "hearth.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "hearth.name" . }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "hearth.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      authorization:
        credentials: {name: {{ quote .Values.existingSecret }}, key: HEARTH_METRICS_TOKEN}
      # A replaced pod has a new address, but should continue its series.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
{{- with .Values.monitoring.rules }}
{{- $groups := required "monitoring.rules has no groups. Use --set-file monitoring.rules=FILE." (fromYaml .).groups }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "hearth.name" $ }}
  labels: {{ toJson $labels }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
