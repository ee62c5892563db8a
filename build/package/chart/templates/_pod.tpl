{{/* Both take a dict of root (the chart's context) and role (members or workers). */}}
{{- define "mycel.labels" -}}
app.kubernetes.io/name: mycel
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
app.kubernetes.io/component: {{ .role }}
{{- end }}

{{- define "mycel.pod" -}}
{{- $all := .root.Values }}
{{- $own := get $all .role }}
{{- $lasting := eq .role "members" }}
{{- $resources := deepCopy ($own.resources | default dict) }}
{{- if $own.gpus }}
{{- $resources = mergeOverwrite $resources (dict "limits" (dict $own.gpuResource $own.gpus)) }}
{{- end }}
{{- $settings := deepCopy ($all.settings | default dict) }}
{{- if not (or $all.sandbox (hasKey $settings "lend")) }}
{{- $_ := set $settings "lend" "models" }}
{{- end -}}
metadata:
  labels:
    {{- include "mycel.labels" . | nindent 4 }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false  # a service would set variables that begin with MYCEL_, which are settings
  terminationGracePeriodSeconds: 30
  {{- if $all.sandbox }}
  hostUsers: false
  {{- end }}
  {{- with $own.runtimeClass }}
  runtimeClassName: {{ . | quote }}
  {{- end }}
  {{- with $all.image.pullSecrets }}
  imagePullSecrets: {{ toJson . }}
  {{- end }}
  {{- with $own.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  {{- with $own.tolerations }}
  tolerations: {{ toJson . }}
  {{- end }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels:
          {{- include "mycel.labels" . | nindent 10 }}
  securityContext:
    runAsNonRoot: true
    runAsUser: 6173
    runAsGroup: 6173
    {{- with $own.groups }}
    supplementalGroups: {{ toJson . }}
    {{- end }}
    fsGroup: 6173
    fsGroupChangePolicy: OnRootMismatch  # else each start would let the group read the key, which a peer refuses
    seccompProfile:
      type: {{ ternary "Unconfined" "RuntimeDefault" $all.sandbox }}
  containers:
    - name: mycel
      image: "{{ required "set image.repository to where you pushed the image" $all.image.repository }}:{{ $all.image.tag | default .root.Chart.AppVersion }}"
      args: {{ ternary (list "up") (list "up" "--ephemeral") $lasting | toJson }}
      env:
        {{- range $key, $value := $settings }}
        - name: MYCEL_{{ $key | upper | replace "-" "_" }}
          value: {{ kindIs "bool" $value | ternary (ternary "yes" "no" (not (empty $value))) (toString $value) | quote }}
        {{- end }}
      ports:
        - {name: links, containerPort: 6173}
        - {name: bulk, containerPort: 6174}
      # The live page's /healthz listens on loopback alone, and `status` would fail for the loss of another member.
      startupProbe:
        exec: {command: [mycel, peers]}
        periodSeconds: 2
        timeoutSeconds: 12
        failureThreshold: 150
      readinessProbe:
        exec: {command: [mycel, peers]}
        periodSeconds: 15
        timeoutSeconds: 12
      livenessProbe:
        exec: {command: [mycel, peers]}
        periodSeconds: 30
        timeoutSeconds: 12
        failureThreshold: 6
      resources: {{ toJson $resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
        {{- if $all.sandbox }}
        procMount: Unmasked
        appArmorProfile: {type: Unconfined}
        {{- end }}
      volumeMounts:
        - {name: data, mountPath: /data}
        - {name: tmp, mountPath: /tmp}
        - {name: cluster, mountPath: /run/secrets, readOnly: true}
  volumes:
    - {name: tmp, emptyDir: {}}
    {{- if not $lasting }}
    - {name: data, emptyDir: {}}
    {{- end }}
    - name: cluster
      secret:
        secretName: {{ $own.secret | default $all.secret | default .root.Release.Name | quote }}
        defaultMode: 0440
{{- end }}
