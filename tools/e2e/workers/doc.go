// Package workers runs tables of scenarios against the workers of the command line, Go, Python and TypeScript.
//
// The folder testdata has the same job in each language. The job calls a fake paid service, the provider, in six
// saved steps, and once more for its result.
// The provider belongs to the test, so it counts what the job pays for, and delays its answer while a scenario breaks something.
// The scenarios about a whole queue use shorter jobs, and their provider refuses calls or has the worker killed.
// One long run in Python and TypeScript has a job of its own, which waits for children, signals and a person.
// The example of a service has a test of its own, which tools/service.sh runs.
// tools/workers.sh installs the clients outside the checkout, and runs the tests, which have the build tag workers.
// tools/workers.sh windows runs the workers of Windows under Wine, against nodes on Linux.
package workers
