{{- if .Values.groups }}
{{- if .Values.advertise }}
{{- fail "advertise applies to one server: with groups, routes carry the names of the pods" }}
{{- end }}
{{- if semverCompare "<1.28-0" .Capabilities.KubeVersion.Version }}
{{- fail "groups need Kubernetes 1.28, whose pods know their index" }}
{{- end }}
{{- $peers := include "wheelmq.nameServerList" (dict "root" . "format" "n%d-%s:9877") }}
{{- $controllers := include "wheelmq.nameServerList" (dict "root" . "format" "%[2]s:9877") }}
{{- include "wheelmq.statefulSet" (dict
  "root" . "part" "namesrv" "command" "namesrv"
  "settings" (list "enableControllerInNamesrv=true" (print "controllerDLegerPeers=" $peers) "controllerDLegerSelfId=n$(POD_INDEX)")
  "ports" (dict "wheelmq" 9876 "controller" 9877) "ready" "/ready"
  "size" .Values.nameServers.storage.size "resources" .Values.nameServers.resources) }}
{{- range .Values.groups }}
{{- $broker := print "broker-" . }}
---
{{- include "wheelmq.statefulSet" (dict
  "root" $ "part" $broker "command" "broker"
  "settings" (list
    (print "brokerName=" $broker) (print "brokerIP1=$(POD_NAME)." (include "wheelmq.podDomain" $))
    "enableControllerMode=true" (print "controllerAddr=" $controllers) "totalReplicas=3" "grpcPort=8081"
    (print "stopLingerSeconds=" (int $.Values.stopLingerSeconds)))
  "ports" (dict "broker" 10911 "ha" 10912 "grpc" 8081) "ready" "/ready?inSync=true" "lingerSeconds" $.Values.stopLingerSeconds
  "size" $.Values.storage.size "resources" $.Values.resources) }}
{{- end }}
{{- end }}
