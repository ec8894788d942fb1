// These files compile only as parts of etcd and of the standard library. As a module of their own, they stay out of
// `go build ./...` in a Go project that has faultline in its node_modules.
module faultline/targets

go 1.27
