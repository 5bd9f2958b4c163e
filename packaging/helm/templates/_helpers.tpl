{{/* The name always contains "hearth", by which the alert rules find the job. */}}
{{- define "hearth.name" -}}
{{- $name := .Release.Name | trunc 45 | trimSuffix "-" -}}
{{- if contains "hearth" $name }}{{ $name }}{{ else }}{{ $name }}-hearth{{ end -}}
{{- end }}

{{- define "hearth.selector" -}}
app.kubernetes.io/name: hearth
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "hearth.labels" -}}
{{ include "hearth.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: hearth-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "hearth.replicas" -}}
{{ ternary .Values.cluster.replicas 1 .Values.cluster.enabled }}
{{- end }}

{{/* Kubernetes rejects any change to a StatefulSet's claim template, so it keeps its first size. */}}
{{- define "hearth.templateSize" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "hearth.name" .) -}}
{{ (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- else -}}
{{ .Values.persistence.size }}
{{- end }}
{{- end }}

{{/* The claims that have, or will get, another size than persistence.size, separated by spaces. */}}
{{- define "hearth.claimsToResize" -}}
{{- $names := list }}
{{- range include "hearth.replicas" . | int | until }}
{{- $name := printf "data-%s-%d" (include "hearth.name" $) . }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $name }}
{{- $size := dig "spec" "resources" "requests" "storage" (include "hearth.templateSize" $) $claim }}
{{- if ne $size (toString $.Values.persistence.size) }}
{{- $names = append $names $name }}
{{- end }}
{{- end }}
{{- join " " $names }}
{{- end }}

{{/* The UDP ports for media, separated by spaces. */}}
{{- define "hearth.voicePorts" -}}
{{- $first := int .Values.voice.port -}}
{{ untilStep $first (add $first (max 1 .Values.voice.processes) | int) 1 | join " " }}
{{- end }}

{{/* The container's variables. One can refer only to those before it. */}}
{{- define "hearth.env" -}}
{{- $voice := .Values.voice -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
- {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
- {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
{{- /* The volume's root belongs to root and can contain lost+found, which a restore refuses. */}}
- {name: HEARTH_SERVER_DATA, value: /data/hearth}
- {name: HEARTH_HTTP_LISTEN, value: "0.0.0.0:8080"}
- {name: HEARTH_HTTP_PUBLIC_URL, value: {{ .Values.publicUrl | quote }}}
- {name: HEARTH_HTTP_TRUSTED_PROXIES, value: {{ join "," .Values.trustedProxies | quote }}}
- {name: HEARTH_VOICE_UDP, value: "0.0.0.0:{{ int $voice.port }}"}
- {name: HEARTH_VOICE_PROCESSES, value: "{{ int $voice.processes }}"}
{{- if ne $voice.expose "none" }}
- {name: HEARTH_VOICE_ADDRESSES, value: {{ join "," $voice.addresses | default "$(HOST_IP)" | quote }}}
{{- end }}
{{- if .Values.cluster.enabled }}
- {name: HEARTH_CLUSTER_NAME, value: "$(POD_NAME)"}
- {name: HEARTH_CLUSTER_ADDRESS, value: "$(POD_IP):7000"}
{{- end }}
{{- range $name, $value := .Values.env }}
- name: {{ $name | quote }}
  {{- if kindIs "map" $value }}
  valueFrom: {{ toJson $value }}
  {{- else if kindIs "string" $value }}
  value: {{ $value | replace "$" "$$" | quote }}
  {{- else }}
  {{- /* `quote` alone would print a large number as 1.048576e+08. */}}
  value: {{ toJson $value | quote }}
  {{- end }}
{{- end }}
{{- end }}
