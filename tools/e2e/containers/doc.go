// Package containers tests the Dockerfile, the compose file, the Helm chart, the alert rules and the Grafana dashboard
// without a container engine.
//
// The real docker-compose, Helm and Kubernetes control plane decide what runs. The scripts in testdata/bin then run it
// on the machines of package machines, in a root that holds only the image's files.
//
// The tests are behind the build tag deploy. Run them with tools/deploy.sh test.
package containers
