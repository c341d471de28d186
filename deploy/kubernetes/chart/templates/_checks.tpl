{{/*
Takes the root context and a list of rules. A rule is a condition, its description, and a map from
paths of values to their defaults. Returns, as JSON, a message for each value that is neither empty
nor its default while the condition holds.
*/}}
{{- define "starling.unused" -}}
{{- $values := (first .).Values | toJson | fromJson }}
{{- $found := list }}
{{- range $rule := last . }}
{{- if index $rule 0 }}
{{- range $path, $default := index $rule 2 }}
{{- $value := $values }}
{{- range splitList "." $path }}{{ $value = get ($value | default dict) . }}{{ end }}
{{- $set := or $value (and $default (has (kindOf $value) (list "bool" "float64"))) }}
{{- if and $set (ne (toJson $value) (toJson $default)) }}
{{- $found = append $found (printf "%s has no effect %s" $path (index $rule 1)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $found }}
{{- end }}

{{/* The values without effect that the chart of 0.3.0 accepted. "helm upgrade" only warns about them. */}}
{{- define "starling.unusedReleased" -}}
{{- $v := .Values }}
{{- $pop := eq $v.mode "pop" }}
{{- $balancer := dict "service.loadBalancerClass" "" "service.loadBalancerIP" "" "service.loadBalancerSourceRanges" "" }}
{{- $exposed := dict "service.nodePort" "" "service.externalTrafficPolicy" "Local" }}
{{- $clusterOnly := dict "replicas" 3 "storage.size" "10Gi" "storage.class" "" "storage.annotations" "" "istio.enabled" ""
  "topologySpreadConstraints" "" "zoneKey" "topology.kubernetes.io/zone" "service.type" "LoadBalancer" "service.port" 443
  "service.annotations" "" "service.labels" "" "service.sessionAffinity" "None" "service.ipFamilyPolicy" "" "service.ipFamilies" "" }}
{{- $prometheus := dict "autoscaling.prometheus" "http://prometheus-operated.monitoring:9090" }}
{{- $scaling := dict "autoscaling.scaler" "keda" "autoscaling.min" 3 "autoscaling.max" 9 "autoscaling.sessions" 5000 "autoscaling.predictive.enabled" "" }}
{{- include "starling.unused" (list . (list
  (list $pop "in pop mode" (merge $clusterOnly $balancer $exposed))
  (list (not $pop) "in cluster mode" (dict "storage.hostPath" "/var/lib/starling"))
  (list (ne $v.service.type "LoadBalancer") "unless service.type is LoadBalancer" $balancer)
  (list (eq $v.service.type "ClusterIP") "if service.type is ClusterIP" $exposed)
  (list (ne (toString $v.service.sessionAffinity) "ClientIP") "unless service.sessionAffinity is ClientIP" (dict "service.sessionAffinityConfig" ""))
  (list (not (include "starling.createsAccount" .)) "unless serviceAccount.create is true" (dict "serviceAccount.annotations" ""))
  (list (and $pop (not $v.web.issuer)) "in pop mode without web.issuer" (dict "web.names" ""))
  (list $v.topologySpreadConstraints "with topologySpreadConstraints" (dict "zoneKey" "topology.kubernetes.io/zone"))
  (list (not $v.monitoring.enabled) "without monitoring.enabled" (dict "monitoring.rules" true "monitoring.labels" ""))
  (list (not $v.autoscaling.enabled) "without autoscaling.enabled" (merge $scaling $prometheus))
  (list $v.autoscaling.enabled "with autoscaling.enabled" (dict "replicas" 3))
  (list (eq (toString $v.autoscaling.scaler) "hpa") "if autoscaling.scaler is hpa" $prometheus)
  (list (not ($v.autoscaling.predictive).enabled) "without autoscaling.predictive.enabled" (dict "autoscaling.predictive.lead" "30m"))
  (list true "because the chart sets it" (dict "settings.STARLING_DATA" "" "settings.STARLING_LISTEN" ""))
)) }}
{{- end }}

{{/* The newer values without effect. */}}
{{- define "starling.unusedNew" -}}
{{- $v := .Values }}
{{- $backup := $v.backup | default dict }}
{{- $creation := dict "otherRegions" "" "demoApp" true }}
{{- $job := dict "backup.claim" "" "backup.endpoint" "" "backup.keySecret" "" "backup.schedule" "0 * * * *" "backup.keep" 48 "backup.extraArgs" ""
  "backup.env" "" "backup.envFrom" "" "backup.resources" "" "backup.restore" "" }}
{{- include "starling.unused" (list . (list
  (list (eq $v.mode "pop") "in pop mode" (dict "peering.pods" "" "calls.pods" "" "ingress.hosts" "" "httpRoute.parentRefs" "" "backup.to" ""))
  (list $v.join.secret "in a release that joins a cluster" $creation)
  (list (not ($v.peering).pods) "without peering.pods" (dict "peering.type" "LoadBalancer" "peering.annotations" ""))
  (list (not ($v.calls).pods) "without calls.pods" (dict "calls.type" "LoadBalancer" "calls.annotations" ""))
  (list ($v.calls).pods "with calls.pods" (dict "settings.STARLING_CALL_ADDRESS" ""))
  (list ($v.settings).STARLING_DISK_RESERVE_PERCENT "with settings.STARLING_DISK_RESERVE_PERCENT" (dict "storage.reservePercent" ""))
  (list (not (include "starling.routed" .)) "without ingress or httpRoute" (dict "httpService.annotations" "" "httpService.gke" ""))
  (list (not ($v.ingress).hosts) "without ingress.hosts" (dict "ingress.className" "" "ingress.annotations" "" "ingress.tlsSecret" ""))
  (list (not ($v.httpRoute).parentRefs) "without httpRoute.parentRefs" (dict "httpRoute.hostnames" "" "httpRoute.annotations" "" "httpRoute.timeouts" true))
  (list (not $backup.to) "without backup.to" $job)
  (list $backup.claim "with backup.claim" (dict "backup.endpoint" ""))
  (list (not $backup.restore) "without backup.restore" (dict "backup.restoreArgs" ""))
  (list (not (or $backup.to (include "starling.addsTmp" .))) "if extraVolumeMounts has /tmp" (dict "tmpSize" "1Gi"))
  (list $v.publicAddress "with publicAddress" (dict "settings.STARLING_PUBLIC_ADDRESS" ""))
  (list $v.trustedProxies "with trustedProxies" (dict "settings.STARLING_TRUSTED_PROXIES" ""))
  (list (include "starling.routed" .) "with ingress or httpRoute" (dict "settings.STARLING_LISTEN_HTTP" ""))
)) }}
{{- end }}

{{/* Takes the root context and "peering" or "calls". Returns the errors in those values, as JSON. */}}
{{- define "starling.checkPodServices" -}}
{{- $v := (first .).Values }}
{{- $key := last . }}
{{- $own := get $v $key | default dict }}
{{- $nodePort := eq (toString $own.type) "NodePort" }}
{{- $errors := list }}
{{- $addresses := list }}
{{- range $i, $pod := $own.pods }}
{{- $addresses = append $addresses $pod.address }}
{{- if and $pod.loadBalancerIP $nodePort }}
{{- $errors = append $errors (printf "%s.pods[%d].loadBalancerIP has no effect if %s.type is NodePort" $key $i $key) }}
{{- end }}
{{- end }}
{{- $pods := ternary $v.autoscaling.max $v.replicas $v.autoscaling.enabled | int }}
{{- $balanced := and $addresses (not $nodePort) }}
{{- range $message, $wrong := dict
  (printf "KEY.pods needs an address for each of the %d pods" $pods) (and $addresses (lt (len $addresses) $pods))
  "KEY.pods has the same address twice" (ne (len $addresses) (len (uniq $addresses)))
  "KEY.loadBalancerClass and KEY.loadBalancerSourceRanges need KEY.pods of the type LoadBalancer" (and (or $own.loadBalancerClass $own.loadBalancerSourceRanges) (not $balanced))
  "service.loadBalancerSourceRanges needs KEY.loadBalancerSourceRanges, because the KEY addresses also accept clients" (and $balanced $v.service.loadBalancerSourceRanges (not $own.loadBalancerSourceRanges))
}}
{{- if $wrong }}{{ $errors = append $errors (replace "KEY" $key $message) }}{{ end }}
{{- end }}
{{- toJson $errors }}
{{- end }}

{{/*
Returns the errors in publicAddress, as JSON. Nodes that share it must know that they are behind a load
balancer, or they would use it for calls.
*/}}
{{- define "starling.checkPublicAddress" -}}
{{- $v := .Values }}
{{- $address := $v.publicAddress }}
{{- $port := splitList ":" $address | last }}
{{- $pattern := `^([a-z0-9-]|\$\((POD|HOST)_NAME\))+(\.[a-z0-9-]+)*\.[a-z][a-z0-9-]*:[1-9][0-9]{0,4}$` }}
{{- $pop := eq $v.mode "pop" }}
{{- $perPod := contains "$(POD_NAME)" $address }}
{{- $perHost := contains "$(HOST_NAME)" $address }}
{{- $podsHavePort := false }}
{{- range $pods := list ($v.peering).pods ($v.calls).pods }}
{{- $ports := list }}
{{- range $pods }}{{ $ports = append $ports (splitList ":" .address | last) }}{{ end }}
{{- if eq (uniq $ports | join ",") $port }}{{ $podsHavePort = true }}{{ end }}
{{- end }}
{{- $balanced := or $v.web.names $v.trustedProxies ($v.settings).STARLING_ADVERTISE_CLIENTS }}
{{- $errors := list }}
{{- range $message, $wrong := dict
  "must be a lowercase DNS name and a port, such as fra.chat.example.org:443, with any variable before the first dot" (or (not (regexMatch $pattern $address)) (gt (int $port) 65535))
  "must contain $(HOST_NAME), and not $(POD_NAME), in pop mode" (and $pop (or $perPod (not $perHost)))
  "can contain $(HOST_NAME) only in pop mode" (and $perHost (not $pop))
  "needs peering.pods or calls.pods whose addresses all have its port" (and $perPod (not $pop) (not $podsHavePort))
  "needs the shared name in web.names" (not (or $pop $balanced))
}}
{{- if $wrong }}{{ $errors = append $errors (printf "publicAddress %q %s" $address $message) }}{{ end }}
{{- end }}
{{- toJson $errors }}
{{- end }}

{{/* Fails if values have no effect, or cannot work together. */}}
{{- define "starling.check" -}}
{{- $v := .Values }}
{{- $errors := include "starling.unusedNew" . | fromJsonArray }}
{{- if not .Release.IsUpgrade }}
{{- $errors = concat $errors (include "starling.unusedReleased" . | fromJsonArray) }}
{{- end }}
{{- range list "peering" "calls" }}
{{- $errors = concat $errors (include "starling.checkPodServices" (list $ .) | fromJsonArray) }}
{{- end }}
{{- if $v.publicAddress }}
{{- $errors = concat $errors (include "starling.checkPublicAddress" . | fromJsonArray) }}
{{- end }}
{{- $addresses := ($v.peering).pods }}
{{- $backup := $v.backup | default dict }}
{{- $bucket := hasPrefix "s3://" (toString $backup.to) }}
{{- range $message, $wrong := dict
  "otherRegions must not contain this release's region" (has $v.region ($v.otherRegions | default list))
  "otherRegions needs peering.pods, so that other regions can reach these pods" (and $v.otherRegions (not $addresses))
  "join.secret needs peering.pods in cluster mode, so that other regions can reach these pods" (and $v.join.secret (eq $v.mode "cluster") (not $addresses))
  "join.secret must not be the Secret that this release's pods manage" (and (eq $v.mode "cluster") (eq $v.join.secret (include "starling.secret" .)))
  "ingress and httpRoute need trustedProxies" (and (include "starling.routed" .) (not $v.trustedProxies))
  "backup.to must start with s3://, or be a folder on backup.claim" (and $backup.to (eq $bucket (not (empty $backup.claim))))
}}
{{- if $wrong }}{{ $errors = append $errors $message }}{{ end }}
{{- end }}
{{- with $errors }}{{ fail (join "; " .) }}{{ end }}
{{- end }}
