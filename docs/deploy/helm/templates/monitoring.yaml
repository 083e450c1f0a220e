{{- /* The folder monitoring is a link to docs/monitoring, which `helm package` resolves. */}}
{{- $monitoring := .Values.monitoring }}
{{- $labels := merge (include "raft-kv.labels" . | fromYaml) $monitoring.labels }}
{{- if and (or $monitoring.rules $monitoring.board) (not (.Files.Get "monitoring/alerts.yml")) }}
{{- fail "This copy of the chart has lost its link to the rules and the board. Copy docs/monitoring into its folder." }}
{{- end }}

{{- if $monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      app: {{ .Release.Name }}
      app.kubernetes.io/component: members
  endpoints:
    - port: https
      scheme: https
      interval: 15s
      authorization:
        credentials:
          name: {{ $monitoring.tokenSecret | default (printf "%s-metrics" .Release.Name) }}
          key: token
      tlsConfig:
        serverName: {{ .Release.Name }}
        ca:
          secret: { name: {{ include "raft-kv.tlsSecret" . }}, key: ca.crt }
      relabelings:
        # The rules take each job with raft-kv in its name for one cluster.
        - { action: replace, targetLabel: job, replacement: raft-kv/{{ .Release.Namespace }}/{{ .Release.Name }} }
        # A pod keeps its name, but not its address.
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}

{{- if $monitoring.rules }}
{{- $rules := .Files.Get "monitoring/alerts.yml" }}
{{- with $monitoring.manualUrl }}
{{- /* The site serves its pages without an extension. */}}
{{- $link := printf "${0}\n${1}runbook_url: %s/${2}${3}" (trimSuffix "/" .) }}
{{- $rules = regexReplaceAll "( +)runbook: docs/(\\S+)\\.md(#\\S+)" $rules $link }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  {{- $rules | nindent 2 }}
{{- end }}

{{- if $monitoring.board }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-board
  labels:
    {{- merge (dict) $labels (dict "grafana_dashboard" "1") | toYaml | nindent 4 }}
data:
  raft-kv.json: {{ .Files.Get "monitoring/board.json" | quote }}
{{- end }}
