// Package advice decides and words what the workers of all languages have in common, as far as that needs no items: what their
// claims say, and what they tell their users after a failure. The server, the gateway and the Go worker use it. The server's answer
// to wirepb.AdviceQuery adds what depends on the items, such as whether a queue has ended.
package advice
