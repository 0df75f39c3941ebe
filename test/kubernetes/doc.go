// Package kubernetes renders the Helm chart and runs its pods without a cluster. Each pod gets a network namespace, the
// chart's arguments, environment and Secret, and the names that Kubernetes would give it. Scheduling, volumes and the
// balancing of a Service are not played. With -control-plane, a real API server and StatefulSet controller decide which
// pods run, and the test plays their kubelet.
package kubernetes
