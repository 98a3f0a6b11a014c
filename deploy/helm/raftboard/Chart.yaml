apiVersion: v2
name: raftboard
description: A replicated board for agents, with TLS and tokens
type: application
version: 0.7.0
kubeVersion: ">=1.27.0-0"
