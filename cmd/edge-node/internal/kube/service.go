package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// portsKey is the annotation in which the chart repeats the ports of a Service.
const portsKey = "starling.im/ports"

// A mergePatch replaces lists instead of merging them (RFC 7386).
type mergePatch map[string]any

type servicePort struct {
	Name       string `json:"name"`
	Protocol   string `json:"protocol"`
	Port       int    `json:"port"`
	TargetPort any    `json:"targetPort"`
	NodePort   int    `json:"nodePort,omitempty"`
}

// RepairService gives a Service the ports of its annotation, and reports whether it lacked any.
//
// Client-side "kubectl apply" and Helm 3 merge ports by number alone. If that number changes, the
// TCP and the UDP port become one.
func (a *API) RepairService(ctx context.Context, name string) (repaired bool, _ error) {
	var service struct {
		Metadata struct {
			ResourceVersion string
			Annotations     map[string]string
		}
		Spec struct{ Ports []servicePort }
	}
	path := "/api/v1/namespaces/" + a.namespace + "/services/" + name
	if err := a.ask(ctx, http.MethodGet, path, nil, &service); err != nil || service.Metadata.Annotations[portsKey] == "" {
		return false, err
	}
	var wanted []servicePort
	if err := json.Unmarshal([]byte(service.Metadata.Annotations[portsKey]), &wanted); err != nil {
		return false, fmt.Errorf("kube: invalid annotation %s: %w", portsKey, err)
	}
	lacks := func(want servicePort) bool {
		return !slices.ContainsFunc(service.Spec.Ports, func(p servicePort) bool {
			return p.Name == want.Name && p.Protocol == want.Protocol && p.Port == want.Port && (want.NodePort == 0 || p.NodePort == want.NodePort)
		})
	}
	if !slices.ContainsFunc(wanted, lacks) {
		return false, nil
	}
	patch := mergePatch{"metadata": map[string]string{"resourceVersion": service.Metadata.ResourceVersion}, "spec": map[string]any{"ports": wanted}}
	err := a.ask(ctx, http.MethodPatch, path, patch, nil)
	if errors.Is(err, ErrExists) { // another pod was faster
		return false, nil
	}
	return err == nil, err
}
