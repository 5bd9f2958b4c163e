{{/* Refuses the mistakes that values.schema.json can't explain. */}}
{{- define "hearth.check" -}}
{{- $voice := .Values.voice }}

{{- if not (regexMatch "^https?://[^/?#@ ]+/?$" .Values.publicUrl) }}
  {{- fail "Set publicUrl to the URL that users open, without a path: https://chat.example.org" }}
{{- end }}
{{- if not .Values.trustedProxies }}
  {{- fail "Set trustedProxies to the network of your ingress controller, such as [10.42.0.0/16]. Otherwise all users share one address and its rate limits." }}
{{- end }}
{{- if and .Values.cluster.enabled (not .Values.existingSecret) (not .Values.env.HEARTH_CLUSTER_KEY) }}
  {{- fail "A cluster needs its key and the URLs of its storage. Put them in a Secret, and set existingSecret." }}
{{- end }}
{{- if and .Values.monitoring.podMonitor (not .Values.existingSecret) }}
  {{- fail "monitoring.podMonitor needs a token. Put HEARTH_METRICS_TOKEN in a Secret, and set existingSecret." }}
{{- end }}

{{- if and (eq $voice.expose "LoadBalancer") (not $voice.addresses) }}
  {{- fail "Set voice.addresses to the load balancer's address or hostname." }}
{{- end }}
{{- range $voice.addresses }}
  {{- if and (gt (include "hearth.replicas" $ | int) 1) (not (contains "$(" .)) }}
    {{- fail (printf "voice.addresses has %s for every pod, but each pod needs its own address. Use $(POD_NAME), $(NODE_NAME) or $(HOST_IP) in it." .) }}
  {{- end }}
{{- end }}

{{- $ownedBy := dict
  "HEARTH_SERVER_DATA" "persistence"
  "HEARTH_HTTP_LISTEN" "ingress"
  "HEARTH_HTTP_PUBLIC_URL" "publicUrl"
  "HEARTH_HTTP_TRUSTED_PROXIES" "trustedProxies"
  "HEARTH_TLS_NAMES" "ingress.tlsSecret"
  "HEARTH_TLS_CERTIFICATE" "ingress.tlsSecret"
  "HEARTH_VOICE_UDP" "voice.port"
  "HEARTH_VOICE_PROCESSES" "voice.processes"
  "HEARTH_VOICE_ADDRESSES" "voice.addresses"
  "HEARTH_CLUSTER_NAME" "cluster.enabled"
  "HEARTH_CLUSTER_ADDRESS" "cluster.enabled"
  "HEARTH_CLUSTER_ROLES" "cluster.enabled"
}}
{{- $secret := "^HEARTH_(.*_(SECRET|PASSWORD|TOKEN|API_KEY)|CLUSTER_KEY|STORAGE_(METADATA|MESSAGES|COUNTERS))$" }}
{{- range $name, $value := .Values.env }}
  {{- if hasKey $ownedBy $name }}
    {{- fail (printf "The chart controls %s. Remove it from env, and see the value %s." $name (get $ownedBy $name)) }}
  {{- end }}
  {{- if not (kindIs "map" $value) }}
    {{- if or (regexMatch $secret $name) (regexMatch "://[^/]*:[^/]*@" (toString $value)) }}
      {{- fail (printf "env.%s is a secret, which Helm would store and show. Put it in existingSecret, or use a secretKeyRef." $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
