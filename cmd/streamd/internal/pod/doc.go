// Package pod makes the decisions of the Helm chart that its templates cannot make: what happens to
// a pod's volume before its node starts, and whether a rollback is safe. It needs no access to the
// API of Kubernetes.
package pod
