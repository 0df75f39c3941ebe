{{/*
These templates ask the cluster for the running release, and take the arguments of wheelmq.pod. They leave lists in the
root for NOTES.txt, which Helm renders last. Under "helm template" they find nothing.
*/}}

{{/*
How many pods of a set keep their version. Kubernetes updates a Parallel set from the highest index down, and overlooks
a pod that is down until it gets there. So no ready pod above such a pod may be replaced.
*/}}
{{- define "wheelmq.partition" -}}
{{- $release := .root.Release }}
{{- $partition := 0 }}
{{- if and $release.IsUpgrade (not .root.Values.updateWithPodsDown) }}
{{- $down := list }}
{{- if eq .command "broker" }}
{{- range until 3 }}
{{- $name := printf "%s-namesrv-%d" $release.Name . }}
{{- if not (lookup "v1" "Pod" $release.Namespace $name | include "wheelmq.ready") }}
{{- $down = append $down $name }}
{{- end }}
{{- end }}
{{- if lt (len $down) 2 }}{{/* two controllers can still elect a master */}}
{{- $down = list }}
{{- end }}
{{- end }}
{{- range $index := until 3 }}
{{- $name := printf "%s-%d" $.name $index }}
{{- $pod := lookup "v1" "Pod" $release.Namespace $name }}
{{- if not (include "wheelmq.ready" $pod) }}
{{- $down = append $down $name }}
{{- else if and $down (ne $.checksum (dig "metadata" "annotations" "checksum/pod" "" $pod)) }}
{{- $partition = add1 $index }}
{{- end }}
{{- end }}
{{- if $partition }}
{{- $_ := printf "%s waits for %s" .name (join ", " $down) | append (.root.held | default list) | set .root "held" }}
{{- end }}
{{- end }}
{{- $partition }}
{{- end }}

{{/* Takes a pod. The result is empty unless the pod is ready and stays. */}}
{{- define "wheelmq.ready" -}}
{{- range (.status).conditions }}
{{- if and (eq .type "Ready") (eq .status "True") (not $.metadata.deletionTimestamp) }}true{{ end }}
{{- end }}
{{- end }}

{{/* The size in a set's claim template. Kubernetes refuses to change that, so the claims themselves must grow. */}}
{{- define "wheelmq.claimSize" -}}
{{- $namespace := .root.Release.Namespace }}
{{- $wanted := include "wheelmq.text" .size }}
{{- $size := $wanted }}
{{- with and .root.Release.IsUpgrade (lookup "apps/v1" "StatefulSet" $namespace .name) }}
{{- $size = (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- if include "wheelmq.exceeds" (list $size $wanted) }}
{{- fail (printf "the disks of %s have %s and cannot shrink to %s" $.name $size $wanted) }}
{{- else if include "wheelmq.exceeds" (list $wanted $size) }}
{{- range until (int .spec.replicas) }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $.name .) }}
{{- if and $claim (include "wheelmq.exceeds" (list $wanted $claim.spec.resources.requests.storage)) }}
{{- $_ := dict "name" $claim.metadata.name "size" $wanted | append ($.root.smallClaims | default list) | set $.root "smallClaims" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- $size }}
{{- end }}
